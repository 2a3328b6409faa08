"""Each kind of fault, each order and each key of the datacenter file is generated, and each timer
with a long value.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from cluster.api.orders.reading import read_order
from cluster.api.orders.table import COMMANDS
from cluster.files.datacenter.schema.schema import DatacenterFile, Heartbeat
from cluster.files.datacenter.schema.unknown_keys import entries_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.policy.availability.failover_times import timeout_s
from fusion.spec import DetectorKind, DetectorSpec
from fusion.units import parse_duration
from tests.support.generated.capabilities import matching
from tests.support.generated.generator import generate
from tests.support.generated.plans import Plan
from tests.support.worlds.schema_durations import is_within, schema_durations

#: Keys that no generated file has, with all keys below them, by the reason.
LEFT_OUT = {
    "only launched datacenters use it": ("speed", "first_port", "data_plane", "alarms"),
    "real programs need the wall clock": ("vms.program", "probes", "client_environment"),
    "the script has the faults": ("faults",),
    "only studies and surveys use it": ("study", "failure_rates", "vms.workload.assumed"),
    "it has only one value": ("vms.virtualization",),
    "it is another name of hosts_per_process": ("hosts_per_actor",),
    "it needs a second file, and a plan is one file": (
        *(
            "base",
            "replaces",
            "clusters.takes",
            "storage.arrays.datastores.takes",
            "storage.pools.takes",
            "storage.local.takes",
            "clusters.policy",
            "second_site.file",
            "vms.workload.file",
            "vms.workload.folder",
        ),
        *("vms.workload.interval", "vms.workload.format", "vms.workload.skip"),
        *("vms.workload.length", "vms.workload.assumed_peak", "vms.workload.encoding"),
    ),
}
#: A wait of this length outlasts the settling after a change, so the audit of quiet time sees it.
LONG_S = 40.0
#: Durations that are generated, but never long, by the reason.
NEVER_LONG = {
    "the file refuses long values": ("hosts.scheduler.time_slice", "vms.fault_tolerance.interval"),
    "it delays every operation or message, so all calls would exceed their time limits": (
        *("storage.arrays.service_time", "storage.pools.service_time", "second_site.delay"),
    ),
}
#: Mappings whose keys are names.
_BY_NAME = ("flavours", "memory_profiles")


@pytest.fixture(scope="module")
def plans() -> list[Plan]:
    rare = (generate(seed, each.name) for each in matching("long-*") for seed in range(1, 13))
    return [*(generate(seed) for seed in range(1, 501)), *rare]


def test_each_kind_of_fault_is_generated(plans: list[Plan]) -> None:
    assert {step.fault for plan in plans for step in plan.script if step.fault} == set(FaultKind)


def test_each_order_is_generated(plans: list[Plan]) -> None:
    texts = {step.order for plan in plans for step in plan.script if step.order}
    assert {read_order(text).name for text in texts} == set(COMMANDS)


def test_each_key_is_generated_or_left_out_for_a_reason(plans: list[Plan]) -> None:
    generated = {path for plan in plans for path, _ in _values(plan.file)}
    left_out = {path for paths in LEFT_OUT.values() for path in paths}
    places: dict[tuple[type, str], set[str]] = {}  # one kind of mapping can have several
    for place, entry in entries_of(DatacenterFile):
        for key in entry.key_names():
            places.setdefault((entry, key), set()).add(".".join((*place, key)).replace("[]", ""))

    def is_covered(path: str) -> bool:
        return path in generated or any(is_within(path, it) for it in left_out)

    assert [paths for paths in places.values() if not any(map(is_covered, paths))] == []
    assert left_out <= set().union(*places.values()) - generated


def test_each_timer_gets_a_long_value_or_is_excused(plans: list[Plan]) -> None:
    left_out = [path for paths in LEFT_OUT.values() for path in paths]
    durations = {
        path for path in schema_durations() if not any(is_within(path, it) for it in left_out)
    }
    long = {
        path
        for plan in plans
        for path, value in _values(plan.file)
        if path in durations and value != "never" and parse_duration(value) >= LONG_S
    }
    assert durations - long == {path for paths in NEVER_LONG.values() for path in paths}


def test_each_kind_of_detector_gets_a_timeout_of_many_heartbeats(plans: list[Plan]) -> None:
    slow = set()
    for plan in plans:
        it = Heartbeat.read(plan.file.get("heartbeat", {}))
        detector = DetectorSpec(DetectorKind(it.detector), it.phi)
        if it.interval < LONG_S <= timeout_s(detector, interval_s=it.interval, misses=it.misses):
            slow.add(detector.kind)
    assert slow == set(DetectorKind)


def test_some_files_have_no_services_and_no_clients(plans: list[Plan]) -> None:
    assert any(plan.file.keys().isdisjoint({"services", "clients"}) for plan in plans)


def _values(value: Any, place: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the path and the value of each key."""
    for part in value if isinstance(value, list) else ():
        yield from _values(part, place)
    for key, part in value.items() if isinstance(value, dict) else ():
        path = f"{place}.{'NAME' if place in _BY_NAME else key}".removeprefix(".")
        yield path, part
        yield from _values(part, path)
