"""Preparation of the stores of a datacenter for its resume, while no role runs.

Roles that restart one by one rely on each other. After all have ended together, somebody has to
read all stores at once: to choose the node that each pair continues with, to repair stores that a
power failure has torn apart, and to tell the VRM that no host has failed. Both worlds call
``preparation`` on copies of the stores. Start there.
"""
