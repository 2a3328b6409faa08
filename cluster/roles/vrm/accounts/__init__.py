"""Users and roles of the REST interface.

The REST server is a separate process without a database, yet its users must outlive a restart. So
the VRM keeps them (``store``), and offers them by gRPC (``service``). Logins and sessions are not
handled here, but by the front ends.
"""
