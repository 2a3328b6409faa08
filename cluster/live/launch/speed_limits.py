"""Speeds that are too high for real processes: refused on several machines, noted on one."""

from __future__ import annotations

from cluster.files.datacenter import check_heartbeat_speed, check_pair_speed
from cluster.live.network.call_time import check_lease
from fusion.errors import InvalidInput
from fusion.spec import Datacenter


def excess_of_speed(datacenter: Datacenter, p99_s: float) -> str:
    """Return why ``datacenter`` is too fast for the wall clock, or "". Calls take ``p99_s``."""
    try:
        check_heartbeat_speed(datacenter.speed, datacenter.heartbeat_interval_s)
        check_pair_speed(datacenter)
        check_lease(datacenter.lease_s, datacenter.speed, p99_s)
    except InvalidInput as excess:
        return str(excess)
    return ""
