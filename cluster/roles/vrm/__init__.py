"""VRM: the role that manages a datacenter, with a package for each capability.

The VRM receives the requests of operators, has ``fusion.policy`` decide, and sends the resulting
orders to hosts and arrays. It stores its intent before it acts, so that it can finish or undo its
work after a crash. Start with ``core``, which all capabilities share, and ``wiring``, which builds
them in order.
"""
