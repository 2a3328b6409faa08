"""Rules, dashboards and configuration for Prometheus and Grafana."""
