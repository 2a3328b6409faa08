"""Hints for features that only the datacenter file turns on."""

from __future__ import annotations


def needs_key(key: str, place: str = "") -> str:
    """Return the advice to add ``key`` to the file, at ``place`` such as "a cluster"."""
    where = f"{place} in the datacenter file" if place else "the datacenter file"
    return f"add '{key}' to {where} and relaunch"
