"""Policies of users in the live world, run in processes of their own.

Code of users may hang, crash or compute for long, and the VRM has to go on meanwhile. So it runs in
a ``worker`` process, and a decision is made without it where it fails. Start with ``policies``, the
live implementation of ``cluster.runtime.policies.interface``, and then read ``decider``.
"""
