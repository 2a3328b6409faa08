"""Distributed switch that spans the hosts.

VLANs, security groups and failed links decide which VMs reach each other. Hosts need that decision
for the traffic of their VMs, and the VRM needs it to trace a packet for an operator, so both use
this one model. Bandwidth is left to ``fusion.networks.shaping``.

- ``config`` has what operators configure, and ``network`` the state at one instant.
- ``forwarding`` follows one frame from port to port, and returns every step. ``routing`` does so
  between subnets, too.
- ``lookups`` caches the results between pairs of ports.
- ``frames`` and ``pcapng`` write captures.
- ``host_firewall`` decides on connections of the hosts themselves.
"""
