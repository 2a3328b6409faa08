"""Rules, dashboards and configuration for Prometheus and Grafana.

Sensible durations in alerts depend on the heartbeat interval and the speed of a datacenter, so
these files are generated and not written by hand. Start with ``folder``, which writes all of them,
and ``alerts``. The metrics that they query are defined in ``cluster.telemetry.metrics``.
"""
