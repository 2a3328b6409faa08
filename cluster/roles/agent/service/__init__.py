"""gRPC services by which VMs are operated, and hosts are switched on and off.

Requests for the life cycle of VMs enter an agent here, and are passed to the parts that do the
work. Start with ``agent_service``. ``power_service`` exists because hosts that share a process
cannot be switched off by ending it. Capabilities such as snapshots have services in their own
packages.
"""
