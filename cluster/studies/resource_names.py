"""Names of resources in sentences. JSON documents and CSV files keep their released names."""

from __future__ import annotations

from fusion.policy.availability.lost_votes import QUORUM
from fusion.studies.management import MANAGEMENT

#: Results of a host failure that are no shortage, by the names of their limits.
OUTAGES = {QUORUM: "no quorum", MANAGEMENT: "no VRM"}


def resource_name(resource: str) -> str:
    return "CPU" if resource == "processors" else resource


def limited_by(resource: str) -> str:
    return f"limited by {resource_name(resource)}"
