"""Messages between parties: generated gRPC code, and conversions to and from the model.

The model must not depend on gRPC, and both ends of a call must read a message in the same way. So
shared conversions are here, below roles and commands, with helpers for channels and servers. Start
with ``convert`` for specifications, and ``errors`` for the status codes of failures. The generated
modules are in ``v1``.
"""
