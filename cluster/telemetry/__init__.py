"""Observation of a datacenter: metrics, dashboards, and recorded states.

Formats for observers are kept out of the roles, which only publish their state. ``metrics`` and
``observe`` serve Prometheus and Grafana, ``notifications`` delivers alarms, ``state_history`` feeds
the console, ``black_boxes`` preserves the last minute of a host, and ``failovers`` measures
recoveries. ``vrm_records`` reads the VRM's records for every observer. This layer lies below the
roles and imports none of them.
"""
