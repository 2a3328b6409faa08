"""Queries for the VMs that are running or down, by the VRM's verdicts and the open outages."""

from __future__ import annotations

from cluster.telemetry.observe.dashboards.outages import OF_VMS
from cluster.telemetry.observe.queries import HERE, IN_CLUSTERS, relabelled


def by_name(series: str) -> str:
    return relabelled(series, "name", "${1}", "vm_name", "(.+)")


def _with_health(matcher: str) -> str:
    return f"sum by (cluster) (fusion_vrm_vms_by_health{{{IN_CLUSTERS}, health{matcher}}})"


#: Selector of unplanned VM outages. Guest clusters have accounts too, but no cluster.
UNPLANNED = f'{OF_VMS}, cluster!="", cause!="order"'
BUT_AT_REST = f" unless on (name) {by_name(f'fusion_vrm_vm_at_rest{{{HERE}}}')}"
IN_OUTAGE = f"(fusion_outage_began_seconds{{{UNPLANNED}}}{BUT_AT_REST})"
_KNOWN = by_name(f"fusion_vrm_vm_down{{{IN_CLUSTERS}}}")
#: One series for each VM that is down, or whose host is not responding.
LOST = f"max by (cluster, name) ({_KNOWN} or on (name) {IN_OUTAGE})"

#: Numbers by cluster.
SHOULD_RUN, _UP = _with_health('!="at-rest"'), _with_health('="up"')
_STARTED = _with_health('!~"at-rest|starting"')
RUNNING = f"(clamp_min({_STARTED} - count by (cluster) ({LOST}), 0) < {_UP} or {_UP})"
