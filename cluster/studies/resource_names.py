"""Resources and their shares in sentences. JSON and CSV keep the released names of resources."""

from __future__ import annotations

from math import isfinite

from fusion.policy.availability.lost_votes import QUORUM
from fusion.studies.management import MANAGEMENT

#: Results of a host failure that are no shortage, by the names of their limits.
OUTAGES = {QUORUM: "no quorum", MANAGEMENT: "no VRM"}


def resource_name(resource: str) -> str:
    return "CPU" if resource == "processors" else resource


def format_filling(share: float) -> str:
    """Return a share in whole per cent."""
    return f"{100 * share:,.0f} %" if isfinite(share) else "-"


def limited_by(resource: str) -> str:
    return f"limited by {resource_name(resource)}"
