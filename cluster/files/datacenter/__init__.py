"""Datacenter files: YAML written by operators, validated and expanded to ``fusion.spec``.

A mistake in a file should be reported with its place before anything starts. ``loader`` is the
entry, and takes a file through four steps: ``reading`` parses the text, ``schema`` checks single
values, ``checks`` compares entries with each other, and ``expansion`` turns groups into single
hosts and VMs. If the file builds on another, ``bases`` merges them after the first step.
"""

from cluster.files.datacenter.checks.checks import (
    MIN_HEARTBEAT_WALL_S,
    check_heartbeat_speed,
    check_speed,
)
from cluster.files.datacenter.checks.fault_tolerance_checks import check_pair_speed
from cluster.files.datacenter.loader import load
from cluster.files.datacenter.reading.sources import scenarios
from cluster.files.datacenter.schema.mistakes import DatacenterFileError

__all__ = [
    "MIN_HEARTBEAT_WALL_S",
    "DatacenterFileError",
    "check_heartbeat_speed",
    "check_pair_speed",
    "check_speed",
    "load",
    "scenarios",
]
