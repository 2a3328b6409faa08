"""Entries of experiment files that the product writes are read back as they were."""

from __future__ import annotations

import math
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.files import datacenter as datacenter_file
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.reading import document
from cluster.tools.chaos.file.expansion import expand
from cluster.tools.chaos.file.schema import ExperimentFile
from cluster.tools.chaos.file.writing import fault_entry, service_entry
from cluster.tools.survey.analysis.failures import failures_of
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BIT_RATE,
    BYTE_RATE,
    OFFSET,
    PERIOD,
    PLANES,
    SHARE,
    VLAN,
    Direction,
    Key,
)
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from tests.support.worlds.small_worlds import small_datacenter

SIZE = {"vcpus": 1, "mhz": 2000, "memory": "2GiB"}
SHOP = {
    "hosts": [{"name": "h{}", "count": 2, "cores": 8, "mhz": 2600, "memory": "32GiB"}],
    "vms": [{"name": "web-{}", "count": 2, **SIZE}, {"name": "db", **SIZE}],
    "traffic": [{"name": "sql", "from": "web-{}", "to": "db", "port": 5432}],
}
NAMES = st.text(st.characters(categories=["L", "N"], max_codepoint=0x7F), min_size=1, max_size=9)
SECONDS = st.floats(0.001, 1e6)
VALUES = {
    OFFSET: st.floats(-1e6, 1e6).filter(bool),
    SHARE: st.floats(0, 1),
    PERIOD: SECONDS,
    VLAN: st.integers(0, 4094).map(float),
    BIT_RATE: st.floats(1e6, 1e11),
    BYTE_RATE: st.floats(1e6, 1e11),
}


def value_of(key: Key) -> st.SearchStrategy[float]:
    return VALUES.get(key.quantity, st.floats(0, 100))


selectors = st.builds(
    Selector,
    names=st.lists(NAMES, max_size=3).map(tuple),
    rack=st.sampled_from(["", "r1", "2024", "yes", "1e3", "# a: b", " north "]),
    role=st.sampled_from(["", "host", "vm"]),
    host_of=st.sampled_from(["", "db-01", "007"]),
    count=st.integers(0, 9),
    share=st.sampled_from([0.0, 0.25, 1 / 3]),
)


@st.composite
def faults(draw: st.DrawFn, kind: FaultKind) -> PlannedFault:
    spec, parameters = kind.spec, None
    if spec.parameters is not None:
        values = {key.field: draw(value_of(key)) for key in spec.keys}
        if spec.of_links:
            values["direction"] = draw(st.sampled_from(Direction))
            values["planes"] = draw(st.sampled_from([PLANES, ("storage",), ("service", "storage")]))
        parameters = spec.parameters(**values)
    return PlannedFault(
        f"{kind}-1",
        kind,
        draw(SECONDS),
        draw(SECONDS) if spec.has_duration else 0.0,
        draw(selectors.filter(lambda each: each != Selector())),
        draw(st.none() | selectors) if spec.of_links else None,
        parameters,
    )


def read(fault: PlannedFault) -> PlannedFault:
    """Return ``fault`` after it was written to an experiment, and read by the product."""
    tree = {"experiment": "a", "question": "b?", "duration": "1m", "faults": [fault_entry(fault)]}
    parsed, found = document.parse(yaml.safe_dump(tree, allow_unicode=True), "file.yaml")
    mistakes = Mistakes()
    [read_back] = expand(ExperimentFile.read(parsed), "", {}, mistakes).faults
    assert [*found, *mistakes.sentences] == []
    return read_back


@pytest.mark.parametrize("kind", FaultKind)
@settings(max_examples=15)
@given(data=st.data())
def test_faults_of_every_kind_are_read_as_they_were(kind: FaultKind, data: st.DataObject) -> None:
    fault = data.draw(faults(kind))
    assert read(fault) == fault


def test_all_failures_of_a_survey_are_read_as_they_were() -> None:
    datacenter = small_datacenter()
    needs = (ServiceGroup(GroupKind.ANY, "*", tuple(vm.spec.name for vm in datacenter.vms)),)
    failures = list(failures_of(datacenter, (ServiceSpec("shop", needs),)))
    assert failures
    for failure in failures:
        fault = failure.planned(2.0, math.pi)
        assert replace(read(fault), name=fault.name) == fault


@pytest.mark.parametrize(
    "written",
    [
        {"any": "web-*", "takeover": "3s"},
        {"all": "web-1, db"},
        {"majority": "*", "takeover": 1 / 3},
        {"primary": "db", "over": "sql"},
        {"at_least": 2, "of": "web-*"},
    ],
)
def test_services_are_read_as_they_were(tmp_path: Path, written: dict[str, object]) -> None:
    path = tmp_path / "shop.yaml"

    def services(entries: list[dict[str, object]]) -> tuple[ServiceSpec, ...]:
        path.write_text(yaml.safe_dump({**SHOP, "services": entries}), encoding="utf-8")
        return datacenter_file.load(str(path)).services

    entry = {"name": "shop", "needs": [written], "wants": [{"service": "a"}], "objective": 0.99}
    found = services([entry, {"name": "a", "needs": [{"any": "db"}]}])
    assert services([service_entry(each) for each in found]) == found
