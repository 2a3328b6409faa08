"""Each kind of fault, each order and each key of the datacenter file is generated."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from cluster.api.orders.reading import read_order
from cluster.api.orders.table import COMMANDS
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.unknown_keys import entries_of
from fusion.chaos.faults.kinds import FaultKind
from tests.support.generated.generator import generate
from tests.support.generated.plans import Plan

#: Keys that no generated file has, with all keys below them, by the reason.
LEFT_OUT = {
    "only launched datacenters use it": ("speed", "first_port", "data_plane", "alarms"),
    "real programs need the wall clock": ("vms.program", "probes", "client_environment"),
    "the script has the faults": ("faults",),
    "only studies and surveys use it": ("study", "failure_rates", "vms.workload.assumed"),
    "it has only one value": ("vms.virtualization",),
    "it is another name of hosts_per_process": ("hosts_per_actor",),
    "it needs a second file, and a plan is one file": (
        *("clusters.policy", "second_site.file", "vms.workload.file", "vms.workload.folder"),
        *("vms.workload.interval", "vms.workload.format", "vms.workload.skip"),
        *("vms.workload.length", "vms.workload.assumed_peak"),
    ),
}
#: Mappings whose keys are names.
_BY_NAME = ("flavours", "memory_profiles")


@pytest.fixture(scope="module")
def plans() -> list[Plan]:
    return [generate(seed) for seed in range(1, 501)]


def test_each_kind_of_fault_is_generated(plans: list[Plan]) -> None:
    assert {step.fault for plan in plans for step in plan.script if step.fault} == set(FaultKind)


def test_each_order_is_generated(plans: list[Plan]) -> None:
    texts = {step.order for plan in plans for step in plan.script if step.order}
    assert {read_order(text).name for text in texts} == set(COMMANDS)


def test_each_key_is_generated_or_left_out_for_a_reason(plans: list[Plan]) -> None:
    generated = {path for plan in plans for path in _paths(plan.file)}
    left_out = {path for paths in LEFT_OUT.values() for path in paths}
    places: dict[tuple[type, str], set[str]] = {}  # one kind of mapping can have several
    for place, entry in entries_of(DatacenterFile):
        for key in entry.key_names():
            places.setdefault((entry, key), set()).add(".".join((*place, key)).replace("[]", ""))

    def is_covered(path: str) -> bool:
        return path in generated or any(f"{path}.".startswith(f"{it}.") for it in left_out)

    assert [paths for paths in places.values() if not any(map(is_covered, paths))] == []
    assert left_out <= set().union(*places.values()) - generated


def test_some_files_have_no_services_and_no_clients(plans: list[Plan]) -> None:
    assert any(plan.file.keys().isdisjoint({"services", "clients"}) for plan in plans)


def _paths(value: Any, place: str = "") -> Iterator[str]:
    for part in value if isinstance(value, list) else ():
        yield from _paths(part, place)
    for key, part in value.items() if isinstance(value, dict) else ():
        path = f"{place}.{'NAME' if place in _BY_NAME else key}".removeprefix(".")
        yield path
        yield from _paths(part, path)
