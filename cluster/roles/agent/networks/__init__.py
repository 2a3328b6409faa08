"""Distributed switch on the hosts of a process: ports, uplinks, bandwidth and firewalls.

Traffic has to flow while the VRM is away, so each process applies its own copy of the network's
configuration. This package connects the model in ``fusion.networks`` to the VMs here and to other
processes. Start with ``host_switches`` for reachability, and ``port_rates`` for bandwidth. Requests
between VMs originate in ``cluster.roles.agent.traffic``.
"""
