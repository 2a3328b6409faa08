"""Network and clock of the live world: gRPC over TCP, in scaled wall-clock time.

Roles address each other by name, and state time limits in emulated seconds. This package resolves
names to ports, and converts times by the speed of the datacenter. It also applies network faults
inside each process (``faulty_channel``), so that they need no privileges. Start with ``network``
and ``clock``.
"""
