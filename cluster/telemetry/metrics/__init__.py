"""Prometheus metrics of hosts, arrays, the gateway and the VRM.

Names and labels of metrics are a released interface, on which dashboards and alerts depend. They
are defined here, apart from the procedures that they measure. Scrapes arrive in another thread, so
collectors read views that the roles publish. Start with ``hosts`` or ``vrm``; ``discovery`` lets
Prometheus find all processes.
"""
