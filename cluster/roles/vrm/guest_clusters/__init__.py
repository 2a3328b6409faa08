"""Guest clusters: their volumes at the launch, their roles, and planned takeovers.

Members choose the active one among themselves, in ``cluster.roles.agent.guest_clusters``, so the
VRM has only a supporting part. It provides the shared volume before their first start
(``volumes``), collects their roles (``watch``), and raises alarms. Requests of operators arrive in
``service``.
"""
