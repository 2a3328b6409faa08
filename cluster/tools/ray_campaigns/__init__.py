"""Simulated runs on all nodes of a Ray cluster, with the same results as on one machine.

Thousands of seeds take long on one machine, and they do not depend on each other. This package only
distributes them: it implements the interface for nodes in ``cluster.simulated.runs.campaign``, and
leaves the runs as they are. Its processes form a chain:

    command ── driver ──(Ray)── NodeActor ── node process ── its workers

The command gives seeds to nodes, a few at a time (`ray_nodes.py`, `assignments.py`). Only the
driver and the actors import Ray, in processes of their own: simulated runs take place in copies of
a process, which Ray's threads would not survive. So the death of Ray costs only time, too.
"""
