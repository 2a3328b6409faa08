"""Management that is down while the process of the VRM runs.

The VRM stands for two things that real platforms keep apart: the manager that operators use, and
whatever restarts VMs. One switch takes the first away. Registrations, reports, the routing of
clients and all reads continue, so that experiments can still measure.
"""
