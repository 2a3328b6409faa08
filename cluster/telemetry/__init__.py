"""Observation of a datacenter: metrics, dashboards, and recorded states."""
