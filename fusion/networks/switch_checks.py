"""Checks of distributed switches, for files and commands."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from fusion.base.names import closest
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.networks.checks import name_violations
from fusion.networks.switching.config import DistributedSwitch
from fusion.networks.switching.vlans import parse_vlans


def switch_violations(
    switch: DistributedSwitch,
    others: Iterable[DistributedSwitch],
    nics: Collection[str],
    *,
    several: bool,
) -> Iterator[Violation]:
    """Yield the mistakes in ``switch``, given correct ``others`` and the network cards of hosts.

    Where there are ``several`` switches, each names its uplinks.
    """
    yield from name_violations(switch.name)
    try:
        parse_vlans(switch.vlans)
    except InvalidInput as problem:
        yield Violation("vlans", str(problem))
    if several and not switch.uplinks:
        yield Violation(
            "uplinks", "missing; with more than one switch, specify the host NICs for each"
        )
    taken = {nic: other.name for other in others for nic in other.uplinks}
    for nic in switch.uplinks:
        if nics and nic not in nics:
            close = closest(nic, nics)
            hint = f"did you mean {close}?" if close else f"available: {', '.join(nics)}"
            yield Violation("uplinks", f"NIC {nic!r} not found on any host; {hint}")
        elif nic in taken:
            yield Violation(
                "uplinks",
                f"{nic} is already an uplink of switch {taken[nic]}; choose another NIC",
            )
