"""Agent: the role that runs hosts and their VMs, on the orders of the VRM.

The model in ``fusion.fleet`` has no clock and no connections. The agent advances it, reports to the
VRM, renews leases at the arrays, and keeps VMs running while the VRM is away. One agent serves all
hosts of a process. ``agent`` builds the parts; follow a request from ``service.agent_service`` into
``vms``.
"""
