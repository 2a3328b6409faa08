"""Guest clusters: VMs that serve clients from one shared volume.

Members of a guest cluster must agree on which of them is active, also while the VRM is down, and
they do so through their shared volume. This package decides a member's next step from the content
of that volume; start with ``roles``. The reads and writes are in
``cluster.roles.agent.guest_clusters``.
"""
