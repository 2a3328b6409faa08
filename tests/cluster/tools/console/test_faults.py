"""The page offers every kind of fault, says whom it hits, and starts it once."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.expansion.pool_expansion import local_role
from cluster.files.datacenter.schema.pool_schema import Local
from cluster.runtime.faults import StartedFault
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.sections.section import Patch
from cluster.tools.console.faults import FaultRequests
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.reach import RunningVm, reach
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError
from tests.browser.datacenters import halle
from tests.browser.orders import WorldFaults, dispatcher_of, outside

OTHER_HOSTS = [f"cna-{number:02d}" for number in range(2, 7)]


@pytest.fixture
def world(tmp_path) -> Iterator[SimulatedWorld]:
    with SimulatedWorld(halle(tmp_path), seed=1) as world:
        world.launch()
        world.run_until(20)
        yield world


def faults_of(world: SimulatedWorld) -> FaultRequests:
    return dispatcher_of(world, WorldFaults(world))[1]


@pytest.fixture
def doubled(tmp_path) -> Iterator[SimulatedWorld]:
    """Return a smaller one with standbys and a second site, so that every kind has a target."""
    halle(tmp_path, racks=1, hosts=3, vms=2)
    more = {"vrm": {"standby": True}, "second_site": {"name": "other"}}
    datacenter = load(str(tmp_path / "halle.yaml"), replaced=more)
    arrays = tuple(replace(array, standby=True) for array in datacenter.arrays)
    arrays += (local_role([Local(name="ssd", hosts=["cna-01"], capacity=1 << 40)]),)
    with SimulatedWorld(replace(datacenter, arrays=arrays), seed=1) as world:
        world.launch()
        world.run_until(20)
        yield world


def test_every_kind_can_be_started_with_its_examples(doubled: SimulatedWorld) -> None:
    faults = faults_of(doubled)
    target = {"host": "cna-01", "vm": "web-01", "array": "san-1", "datastore": "gold"}
    target |= {"uplink": "cna-01.eth0", "vrm": "vrm", "gateway": "gateway"}
    target |= {"vrm_node": "vrm-2", "array_node": "san-2-b", "site": "other"}

    async def started() -> None:
        offer = await faults.kinds({})
        target["physical_switch"] = offer["names"]["physical_switch"][0]
        assert {each["kind"] for each in offer["kinds"]} >= set(FaultKind) - {"node_loss"}
        for kind in offer["kinds"]:
            values = {key["name"]: key["example"] for key in kind["keys"] if key["first"]}
            document = {"kind": kind["kind"], "targets": [target[kind["targets"][0]]], **values}
            assert (await faults.reach(dict(document)))["hosts"] >= 0
            answer = await faults.start({**document, "lasts": "10s", "request": kind["kind"]})
            assert answer["fault"]
            await faults.end({"fault": answer["fault"]})
            outside(lambda: doubled.run_until(doubled.loop.now_s + 6))  # its target is back

    asyncio.run(started())


@pytest.mark.parametrize(("hosts", "warns"), [(6, True), (5, False)])
def test_a_fault_that_spares_links_begins_with_a_warning(world, hosts, warns) -> None:
    targets = [host.name for host in world.datacenter.hosts[:hosts]]
    document = {"kind": "partition", "targets": targets, "request": "1"}
    detail = asyncio.run(faults_of(world).start(document))["detail"]
    assert ("still reach each other" in detail, bool(detail)) == (warns, warns)


def test_a_repeated_request_starts_one_fault(world: SimulatedWorld) -> None:
    faults = faults_of(world)
    document = {"kind": "host_crash", "targets": ["cna-02"], "request": "again"}

    async def both() -> None:
        one, other = await asyncio.gather(*(faults.start(dict(document)) for _ in range(2)))
        assert one == other

    asyncio.run(both())
    patch = Patch()
    asyncio.run(faults.read(patch))
    (row,) = patch.tables["faults"].values()
    assert (row["kind"], row["targets"], row["ends"]) == ("host_crash", ["cna-02"], None)


def test_the_table_has_the_end_of_a_fault(world: SimulatedWorld) -> None:
    faults = faults_of(world)

    async def ended() -> None:
        document = {"kind": "slow_link", "targets": ["cna-03"], "latency": "300ms"}
        name = (await faults.start(document))["fault"]
        await faults.read(Patch())
        await faults.end({"fault": name})
        await faults.end({"fault": name})  # two people at once

    asyncio.run(ended())
    patch = Patch()
    asyncio.run(faults.read(patch))
    (row,) = patch.tables["faults"].values()
    assert row["with"] == "latency 300ms"
    assert row["ended"] is not None


@pytest.mark.parametrize(
    ("healed_s", "ends_s", "ended_s"),
    [
        pytest.param(17.0, 17.0, 17.0, id="slow healing"),
        pytest.param(9.0, 15.0, 9.0, id="healed early"),
        pytest.param(None, 15.0, 19.0, id="no record"),
    ],
)
def test_the_table_has_the_recorded_end_and_not_the_time_of_its_sample(
    healed_s, ends_s, ended_s
) -> None:
    planned = Fault(FaultKind.HOST_CRASH, 5.0, 10.0, ("cna-01",))
    service = AsyncMock()
    service.under_way.side_effect = [[StartedFault("fault-1", planned)], []]
    service.recent.return_value = []
    if healed_s is not None:
        healed = replace(planned, lasts_s=healed_s - planned.at_s)
        service.recent.return_value = [FaultSpan(healed, planned.at_s, ended_s=healed_s)]
    faults = FaultRequests(service, SimpleNamespace(now=lambda: 19.0), AsyncMock(), Mock())

    asyncio.run(faults.read(Patch()))
    patch = Patch()
    asyncio.run(faults.read(patch))

    row = patch.tables["faults"]["fault-1"]
    assert (row["ends"], row["ended"]) == (ends_s, ended_s)


@pytest.mark.parametrize(
    ("document", "reason"),
    [
        ({}, "kind: must be one of"),
        ({"kind": "host_crash"}, "targets: missing; specify the host"),
        ({"kind": "host_crash", "targets": ["cna-*"]}, "host 'cna-[*]' not found"),
        ({"kind": "host_crash", "targets": ["cna-01"], "lasts": "long"}, "lasts: "),
        ({"kind": "host_crash", "targets": ["cna-01"], "latency": "1s"}, "latency: unknown key"),
        ({"kind": "slow_link", "targets": ["cna-01"], "latency": "much"}, "latency: "),
        ({"kind": "slow_link", "targets": ["cna-01"]}, "has no effect"),
        ({"kind": "partition", "targets": ["cna-01"], "planes": ["air"]}, "planes: 'air'"),
        (
            {"kind": "load_burst", "targets": ["web-01"], "percent": None},
            "load_burst needs percent",
        ),
    ],
)
def test_wrong_faults_are_refused_with_the_field(
    world: SimulatedWorld, document: dict, reason: str
) -> None:
    faults = faults_of(world)
    with pytest.raises(FusionError) as refusal:
        asyncio.run(faults.start(document))
    assert reason in str(refusal.value)
    patch = Patch()
    asyncio.run(faults.read(patch))
    assert not patch


def test_a_fault_hits_what_depends_on_its_target(world: SimulatedWorld) -> None:
    vms = [
        RunningVm("web-01", "cna-01", frozenset({"silver", "san-1"})),
        RunningVm("batch-01", "cna-02", frozenset({"bronze", "san-2"})),
    ]

    def hit(kind: FaultKind, *targets: str) -> tuple[int, tuple[str, ...], int]:
        found = reach(Fault(kind, 0.0, 1.0, targets), world.datacenter, vms)
        return len(found.hosts), found.vms, len(found.watched)

    assert hit(FaultKind.HOST_CRASH, "cna-01", "cna-02") == (2, ("web-01", "batch-01"), 1)
    assert hit(FaultKind.FULL_DATASTORE, "bronze") == (0, ("batch-01",), 0)
    assert hit(FaultKind.ARRAY_CRASH, "san-1") == (0, ("web-01",), 1)
    assert hit(FaultKind.UPLINK_DOWN, "cna-01.eth0") == (1, ("web-01",), 1)
    assert hit(FaultKind.GATEWAY_CRASH, "gateway") == (0, ("web-01",), 1)
    assert hit(FaultKind.VRM_CRASH, "vrm") == (0, (), 0)
    assert hit(FaultKind.GUEST_HANG, "batch-01") == (0, ("batch-01",), 0)
