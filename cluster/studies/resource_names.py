"""Resources and their shares in sentences. JSON and CSV keep the released names of resources."""

from __future__ import annotations

from math import isfinite

from fusion.policy.availability.lost_votes import QUORUM
from fusion.storage.datastores import DatastoreUse
from fusion.studies.management import MANAGEMENT
from fusion.units import format_size

#: Results of a host failure that are no shortage, by the names of their limits.
OUTAGES = {QUORUM: "no quorum", MANAGEMENT: "no VRM"}


def resource_name(resource: str) -> str:
    return "CPU" if resource == "processors" else resource


def format_capacity(use: DatastoreUse) -> str:
    return "unlimited (assumed)" if use.is_unlimited else format_size(use.capacity_bytes)


def format_part(size_bytes: int, use: DatastoreUse) -> str:
    """Return a part of a datastore as its share, or as a size if the space is unlimited."""
    share = size_bytes / (use.capacity_bytes or 1)
    return format_size(size_bytes) if use.is_unlimited else format_filling(share)


def format_filling(share: float) -> str:
    """Return a share in whole per cent."""
    return f"{100 * share:,.0f} %" if isfinite(share) else "-"


def limited_by(resource: str) -> str:
    return f"limited by {resource_name(resource)}"
