"""``fusion observe``: Prometheus and Grafana for a live datacenter, or for a simulated run.

The same dashboards and alerts are to serve both worlds. A simulated run is repeated with scrapes
of the collectors that live processes serve, and a Prometheus stores them and evaluates the rules.
Start with ``session``, and ``replay`` for simulated runs.
"""
