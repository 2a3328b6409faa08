"""REST interface for programs that were written for FusionCompute.

Such programs expect the product's routes, JSON fields and error codes. This package translates
their requests into gRPC calls to the VRM; it is an ordinary client, and imports no role. Start with
``app``, then read one module of ``routes`` with its counterpart in ``views``.
"""
