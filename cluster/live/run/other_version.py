"""Runs that another version has launched."""

from __future__ import annotations

from fusion.errors import Refused


def launched_by_other_version(datacenter: str) -> Refused:
    return Refused(
        f"datacenter {datacenter} was launched by another version of fusion, which this command "
        f"doesn't support; shut it down with 'fusion down -d {datacenter}', and launch it again"
    )
