"""Rules for the traffic between VMs."""

from __future__ import annotations

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.expansion.traffic_expansion import BULK_KEYS, REQUEST_KEYS
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.traffic_schema import Traffic

_KEYS = {"requests": REQUEST_KEYS, "bulk": BULK_KEYS}
#: Least size of a packet: an Ethernet frame has at least 64 bytes, 18 of them around the packet.
_LEAST_PACKET = 46


def check_traffic(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    places: dict[str, str] = {}
    for index, entry in enumerate(file.traffic):
        place = f"traffic[{index}]"
        first = places.setdefault(entry.name, place)
        if first != place:
            mistakes.add(
                f"{place}.name",
                f"{entry.name!r} is already used by {first}; rename one of them",
            )
        _check_kind(entry, place, mistakes)
        if entry.packet is not None and not _LEAST_PACKET <= entry.packet <= 1 << 16:
            mistakes.add(
                f"{place}.packet",
                f"a packet size of {entry.packet} bytes is out of range; it must be between "
                f"{_LEAST_PACKET} and {1 << 16}",
            )
        if len(vms) == len(file.vms):  # otherwise the names of an invalid group are unknown
            _check_ends(entry, place, vms, mistakes)


def _check_kind(entry: Traffic, place: str, mistakes: Mistakes) -> None:
    """Check that there are no keys of the other kind."""
    for kind, keys in _KEYS.items():
        for key in keys:
            if kind != entry.kind and getattr(entry, key) is not None:
                own = ", ".join(_KEYS[entry.kind])
                mistakes.add(
                    f"{place}.{key}",
                    f"only valid with kind: {kind}; remove it, or use one of {own}",
                )


def _check_ends(entry: Traffic, place: str, vms: VmPlans, mistakes: Mistakes) -> None:
    known = vms.names
    ends = {"from": entry.senders, "to": entry.to or []}
    before = len(mistakes.sentences)
    for key, wanted in ends.items():
        if not wanted:
            example = known[0] if known else "web-01"
            mistakes.add(f"{place}.{key}", f"missing; for example, {key}: {example}")
        for row, name in enumerate(wanted):
            if not vms.named([name]):
                hint = did_you_mean(name, known, "available")
                mistakes.add(f"{place}.{key}[{row}]", f"VM {name!r} not found in this file; {hint}")
    if len(mistakes.sentences) > before:
        return
    senders, receivers = (vms.named(wanted) for wanted in ends.values())
    if len(receivers) == 1 and receivers[0] in senders:
        mistakes.add(
            f"{place}.to", f"{receivers[0]} would send to itself; specify another VM, or several"
        )
