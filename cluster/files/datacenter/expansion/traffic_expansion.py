"""Expansion of the traffic between VMs to pairs of VMs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.traffic_schema import Traffic as Entry
from fusion.settings.traffic import RequestSpec, Traffic, TransferSpec, pairs

#: Keys of each kind of traffic, with the fields of its specification.
REQUEST_KEYS = {
    "every": "every_s",
    "time_limit": "time_limit_s",
    "request": "request_bytes",
    "response": "response_bytes",
}
BULK_KEYS = {"rate": "rate_bps", "size": "size_bytes", "packet": "packet_bytes"}


def traffic(entries: Sequence[Entry], vms: VmPlans) -> Traffic:
    """Return the pairs of VMs of all ``entries``."""
    requests: list[RequestSpec] = []
    transfers: list[TransferSpec] = []
    for entry in entries:
        ends = pairs(vms.named(entry.senders), vms.named(entry.to or []))
        if entry.kind == "bulk":
            bulk = _given(entry, BULK_KEYS)
            transfers += [TransferSpec(entry.name, *pair, entry.port, **bulk) for pair in ends]
        else:
            asked = _given(entry, REQUEST_KEYS)
            requests += [RequestSpec(entry.name, *pair, entry.port, **asked) for pair in ends]
    return Traffic(tuple(requests), tuple(transfers))


def _given(entry: Entry, fields: dict[str, str]) -> dict[str, Any]:
    """Return the values of the keys that ``entry`` has, by the ``fields`` of specifications."""
    values = {field: getattr(entry, key) for key, field in fields.items()}
    return {field: value for field, value in values.items() if value is not None}
