"""Power of hosts to buy, as text and JSON."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from cluster.studies.replacement import Replacement, format_watts
from fusion.studies.headroom import FewestHosts
from fusion.units import format_count


def replacement_text(
    found: FewestHosts, replaced: Mapping[str, Replacement], tolerated: int | None
) -> Iterator[str]:
    """Yield what the new hosts of an answer draw, and the present ones, if that is known."""
    power, hosts = replaced.get(found.cluster), found.enough
    if tolerated != 0:
        hosts = found.if_hosts_fail.hosts or hosts
    if power is not None and hosts:
        new = f"{format_count(hosts, 'new host')} would draw {format_watts(power.watts(hosts))}"
        yield f"  {new} on average, instead of {format_watts(power.present_watts)}"


def replacement_document(
    found: FewestHosts, replaced: Mapping[str, Replacement]
) -> Mapping[str, Any]:
    """Return the power draw for both numbers of hosts as JSON; None where there is no number."""
    power = replaced.get(found.cluster)
    if power is None:
        return {}
    enough, spare = (
        power.watts(hosts) if hosts else None for hosts in (found.enough, found.if_hosts_fail.hosts)
    )
    return {
        "mean_watts": enough,
        "mean_watts_if_any_host_may_fail": spare,
        "present_mean_watts": power.present_watts,
    }
