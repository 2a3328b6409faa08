"""Life cycle of VMs: creation, start, stop, reconfiguration and deletion.

Other capabilities build on these operations, whether an operator or the datacenter file requests
them. Start with ``lifecycle`` for a single VM. ``starter`` places and starts VMs in batches, with
one request for each host, so that a launch of thousands stays fast. Allowed steps are defined in
``fusion.vms.states``.
"""
