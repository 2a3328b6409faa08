"""Live migration as the VRM plans, queues and records it.

Operators, balancing and evacuation all move VMs, and share the checks and the limits on
simultaneous migrations that are here. Start with ``service``, and follow a request through
``planner`` and ``queue`` to ``procedure``. The memory is copied by the hosts, in
``cluster.roles.agent.migration``.
"""
