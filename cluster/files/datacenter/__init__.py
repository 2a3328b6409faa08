"""Datacenter files: YAML written by operators, validated and expanded to ``fusion.spec``."""

from cluster.files.datacenter.checks.checks import MIN_HEARTBEAT_WALL_S, check_speed
from cluster.files.datacenter.checks.fault_tolerance_checks import check_pair_speed
from cluster.files.datacenter.loader import load, scenarios
from cluster.files.datacenter.schema.mistakes import DatacenterFileError

__all__ = [
    "MIN_HEARTBEAT_WALL_S",
    "DatacenterFileError",
    "check_pair_speed",
    "check_speed",
    "load",
    "scenarios",
]
