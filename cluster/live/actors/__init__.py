"""Ray actors that run the roles, and the parts that each of their processes needs.

Roles must not depend on Ray or on the machine. An actor is the shell around one: it builds the
seams, runs the role on an event loop in a thread (``role_thread``), serves its metrics, and applies
recorded faults. Start with ``actors``. Messages between roles use gRPC, never calls of actors.
"""
