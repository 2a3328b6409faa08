"""Fault tolerance: every protected VM has a standby on another host, or gets one soon.

A pair ends with each takeover or lost standby, but the operator's wish for protection remains.
``keeper`` therefore starts one pair after the other, and is the place to start; ``placing`` chooses
the hosts. Checkpoints and takeovers need no VRM, and are in
``cluster.roles.agent.fault_tolerance``.
"""
