"""Names of resources in sentences. JSON documents and CSV files keep their released names."""

from __future__ import annotations


def resource_name(resource: str) -> str:
    return "CPU" if resource == "processors" else resource


def limited_by(resource: str) -> str:
    return f"limited by {resource_name(resource)}"
