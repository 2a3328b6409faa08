"""Fork server: one process imports Ray and all roles, and Ray's workers are copies of it.

Imports take most of the time that a new worker needs. Ray has no setting for this, so the launcher
(``process``) has the raylet start a small ``client`` in place of each worker. The client asks the
``server`` for a copy, and ends once that copy is a worker. After any failure, the client becomes
the usual worker itself.
"""
