"""Paths within a folder for Prometheus and Grafana."""

#: Configuration of Prometheus, with its rule files beside it.
PROMETHEUS_YML = "prometheus.yml"
RULES = "rules"

#: Copies of the user's own rule files, as a pattern.
OWN_RULES = f"{RULES}/own-*.yaml"

#: It is not called alertmanager.yml, which may be a user's real configuration.
ALERTMANAGER_YML = "alertmanager-example.yml"

#: Dashboards, for Grafana or its sidecar, and files that Grafana reads at its start.
DASHBOARDS = "dashboards"
PROVISIONING = "grafana/provisioning"

#: Configuration of Grafana, in place of the machine's.
GRAFANA_INI = "grafana/grafana.ini"
PROMETHEUS_DATA = "prometheus-data"
