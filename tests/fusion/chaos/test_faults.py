"""Faults drawn from a seed: repeatable, each entity by itself, by the statistics of the plan."""

import json
import math
from dataclasses import replace
from itertools import pairwise

import numpy as np
import pytest

from cluster.runtime.network import Plane
from fusion.base.seeds import generator
from fusion.chaos.faults.distributions import Exponential, Fixed, LogNormal, Uniform, Weibull
from fusion.chaos.faults.drawing import draw
from fusion.chaos.faults.kinds import PLANNED_KINDS, FaultKind, PartyRole
from fusion.chaos.faults.parameters import (
    PLANES,
    BandwidthLimit,
    ClockOffset,
    DatastoreFill,
    Direction,
    ExtraLoad,
    LinkCut,
    LinkFlapping,
    LinkImpairment,
    MemoryHog,
    Parameters,
    StolenCpu,
)
from fusion.chaos.faults.plan import Between, FaultPlan, Recurrence, random_plan
from fusion.chaos.faults.records import from_records, to_records
from fusion.chaos.faults.schedule import Fault, Schedule
from fusion.errors import InvalidInput
from fusion.spec import (
    GIB,
    ArraySpec,
    ClientSpec,
    ClusterSpec,
    Constant,
    CpuQos,
    Datacenter,
    DatastoreSpec,
    HostSpec,
    PlannedVm,
    VmSpec,
)
from tests.support.networks.two_uplinks import two_uplinks

#: Kinds that strike nodes of the VRM.
OF_VRM_NODES = {kind for kind in PLANNED_KINDS if kind.spec.targets == (PartyRole.VRM_NODE,)}
OF_ARRAY_NODES = {kind for kind in PLANNED_KINDS if kind.spec.targets == (PartyRole.ARRAY_NODE,)}

#: The others come only where somebody asks for them, with a distributed switch, or with a standby.
OF_SITES = {FaultKind.SITE_LOSS, FaultKind.SITE_PARTITION}
DRAWN = {kind for kind in PLANNED_KINDS if not kind.spec.needs_switch} - OF_VRM_NODES - OF_SITES
DRAWN -= {*OF_ARRAY_NODES, FaultKind.DISK_LOSS}

HOUR = 3600.0
OFTEN = Exponential(200.0)
SHORT = Exponential(20.0)


def datacenter(
    hosts: int = 4, racks: int = 2, vms: int = 0, arrays: int = 1, clients: bool = False
) -> Datacenter:
    return Datacenter(
        name="test",
        clusters=(ClusterSpec("c"),),
        hosts=tuple(
            HostSpec(f"cna-{k:02d}", "c", f"rack-{k % racks}", 1, 8, 2600.0, 64 * GIB)
            for k in range(hosts)
        ),
        vms=tuple(
            PlannedVm(
                VmSpec(f"vm-{k}", "c", 1, 1000.0, GIB, CpuQos(1000), Constant(10), boot_s=7.0),
                "g",
                start=True,
            )
            for k in range(vms)
        ),
        arrays=tuple(
            ArraySpec(f"san-{k}", (DatastoreSpec(f"ds-{k}", 100 * GIB),)) for k in range(arrays)
        ),
        clients=(ClientSpec("client", "vm-0"),) if clients else (),
    )


EVERYTHING = FaultPlan(
    {
        FaultKind.HOST_CRASH: Recurrence(after=OFTEN, lasts=SHORT, rack_share=0.3),
        FaultKind.HOST_HANG: Recurrence(after=OFTEN, lasts=SHORT),
        FaultKind.REBOOT: Recurrence(after=OFTEN),
        FaultKind.LOST_LIMITS: Recurrence(after=OFTEN),
        FaultKind.SLOW_HOST: Recurrence(after=OFTEN, lasts=SHORT, parameters=StolenCpu(percent=50)),
        FaultKind.CLOCK_OFFSET: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=ClockOffset(offset_s=30.0)
        ),
        FaultKind.VRM_CRASH: Recurrence(after=OFTEN, lasts=SHORT),
        FaultKind.ARRAY_CRASH: Recurrence(after=OFTEN, lasts=SHORT),
        FaultKind.PARTITION: Recurrence(
            after=OFTEN, lasts=SHORT, one_way_share=0.5, parameters=LinkCut()
        ),
        FaultKind.SLOW_LINK: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=LinkImpairment(latency_s=0.2)
        ),
        FaultKind.LOSSY_LINK: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=LinkImpairment(loss=0.1)
        ),
        FaultKind.GUEST_CRASH: Recurrence(after=OFTEN),
        FaultKind.GUEST_HANG: Recurrence(after=OFTEN),
        FaultKind.LOAD_BURST: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=ExtraLoad(percent=50)
        ),
        FaultKind.BANDWIDTH: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=BandwidthLimit(bandwidth_bps=1e6)
        ),
        FaultKind.FLAPPING: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=LinkFlapping(down_s=1.0, up_s=2.0)
        ),
        FaultKind.ARRAY_HANG: Recurrence(after=OFTEN, lasts=SHORT),
        FaultKind.FULL_DATASTORE: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=DatastoreFill(percent=90.0)
        ),
        FaultKind.GUEST_MEMORY_HOG: Recurrence(
            after=OFTEN, lasts=SHORT, parameters=MemoryHog(rate_bytes_s=1e9)
        ),
    }
)


def of(schedule: Schedule, kind: FaultKind, target: str | None = None) -> Schedule:
    return tuple(f for f in schedule if f.kind is kind and target in (None, *f.targets))


# Distributions


@pytest.mark.parametrize(
    ("duration", "mean_s", "share_below_20"),
    [
        (Fixed(20.0), 20.0, 0.0),
        (Uniform(10.0, 30.0), 20.0, 0.5),
        (Exponential(20.0), 20.0, 1 - math.exp(-1)),
        (Weibull(1.5, 20.0), 20.0 * math.gamma(1 + 1 / 1.5), 1 - math.exp(-1)),
        (Weibull(0.7, 20.0), 20.0 * math.gamma(1 + 1 / 0.7), 1 - math.exp(-1)),
        (LogNormal(20.0, 0.5), 20.0 * math.exp(0.125), 0.5),
    ],
)
def test_a_distribution_has_its_mean_and_its_quantiles(
    duration: Exponential, mean_s: float, share_below_20: float
) -> None:
    rng = generator(1, "test")
    drawn = np.array([duration.draw(rng) for _ in range(20_000)])
    assert drawn.mean() == pytest.approx(mean_s, rel=0.03)
    assert (drawn < 20.0).mean() == pytest.approx(share_below_20, abs=0.015)


def test_what_overflows_lasts_for_ever() -> None:
    rng = generator(1, "test")
    assert math.inf in {LogNormal(1e300, 50.0).draw(rng) for _ in range(50)}


# Repeatable, and each by itself


def test_the_same_seed_draws_the_same_faults_and_another_seed_others() -> None:
    first = draw(EVERYTHING, datacenter(vms=5), HOUR, 7)
    assert first == draw(EVERYTHING, datacenter(vms=5), HOUR, 7)
    assert first != draw(EVERYTHING, datacenter(vms=5), HOUR, 8)
    assert {fault.kind for fault in first} == DRAWN
    assert [f.at_s for f in first] == sorted(f.at_s for f in first)


def test_one_more_host_changes_nothing_for_the_others() -> None:
    few, more = (draw(EVERYTHING, datacenter(n, racks=n), HOUR, 7) for n in (4, 5))
    for kind in (FaultKind.HOST_CRASH, FaultKind.HOST_HANG, FaultKind.VRM_CRASH):
        assert of(few, kind) == tuple(f for f in of(more, kind) if "cna-04" not in f.targets)
    # Of links, the new host can only become the other end of some.
    for kind in (FaultKind.PARTITION, FaultKind.SLOW_LINK):
        before, after = of(few, kind), [f for f in of(more, kind) if f.targets != ("cna-04",)]
        assert [(f.at_s, f.lasts_s, f.targets) for f in before] == [
            (f.at_s, f.lasts_s, f.targets) for f in after
        ]
        changed = [b for a, b in zip(before, after, strict=True) if a != b]
        assert len(changed) < len(before) / 2
        for fault in changed:
            assert isinstance(fault.parameters, LinkCut | LinkImpairment)
            assert fault.parameters.peers == ("cna-04",)


def test_a_share_moves_no_instant() -> None:
    def instants(share: float) -> list[tuple[float, float]]:
        plan = FaultPlan(
            {
                FaultKind.HOST_CRASH: Recurrence(after=OFTEN, lasts=SHORT, rack_share=share),
                FaultKind.PARTITION: Recurrence(
                    after=OFTEN, lasts=SHORT, one_way_share=share, parameters=LinkCut()
                ),
            }
        )
        return [(f.at_s, f.lasts_s) for f in draw(plan, datacenter(), HOUR, 3)]

    assert instants(0.0) == instants(0.5)


# Renewal


def test_faults_of_one_entity_do_not_overlap_and_come_as_often_as_the_plan_says() -> None:
    plan = FaultPlan(
        {FaultKind.HOST_HANG: Recurrence(after=Exponential(180.0), lasts=Exponential(20.0))}
    )
    schedule = draw(plan, datacenter(hosts=3), 500 * HOUR, 5)
    for host in ("cna-00", "cna-01", "cna-02"):
        own = of(schedule, FaultKind.HOST_HANG, host)
        assert all(a.ends_s <= b.at_s + 0.001 for a, b in pairwise(own))
        # One every 200 s on average: 9,000, give or take 1 % of it by chance.
        assert len(own) == pytest.approx(9_000, rel=0.05)
        assert np.mean([f.lasts_s for f in own]) == pytest.approx(20.0, rel=0.05)


def test_all_faults_end_before_the_healing_time() -> None:
    plan = replace(EVERYTHING, heal_s=100.0)
    schedule = draw(plan, datacenter(vms=5), 1000.0, 2)
    assert max(f.ends_s for f in schedule) == pytest.approx(900.0)  # some are cut short for it
    assert draw(plan, datacenter(), 100.0, 2) == ()


def test_a_slip_of_the_unit_is_refused() -> None:
    plan = FaultPlan({FaultKind.HOST_HANG: Recurrence(after=Fixed(0.001), lasts=Fixed(0.001))})
    with pytest.raises(InvalidInput, match=r"faults\.host_hang: more than 10000 .* cna-00 alone"):
        draw(plan, datacenter(), HOUR, 1)


# Groups and links


def test_a_crash_takes_its_rack_as_often_as_said() -> None:
    plan = FaultPlan({FaultKind.HOST_CRASH: Recurrence(after=OFTEN, lasts=SHORT, rack_share=0.25)})
    crashes = draw(plan, datacenter(hosts=6, racks=2), 50 * HOUR, 1)
    racks = [f for f in crashes if len(f.targets) > 1]
    assert {f.targets for f in racks} == {
        ("cna-00", "cna-02", "cna-04"),
        ("cna-01", "cna-03", "cna-05"),
    }
    assert len(racks) / len(crashes) == pytest.approx(0.25, abs=0.03)


def test_partitions_have_the_ends_and_directions_that_the_plan_names() -> None:
    plan = FaultPlan(
        {
            FaultKind.PARTITION: Recurrence(
                after=OFTEN,
                lasts=SHORT,
                between=(Between.HOST_VRM, Between.HOST_HOST),
                one_way_share=0.5,
                rack_share=0.2,
                parameters=LinkCut(planes=("service",)),
            )
        }
    )
    schedule = draw(plan, datacenter(hosts=6, racks=2), 50 * HOUR, 1)
    cuts = [(f.targets, f.parameters) for f in schedule if isinstance(f.parameters, LinkCut)]
    assert len(cuts) == len(schedule)
    directions = [cut.direction for _, cut in cuts]
    assert directions.count(Direction.BOTH) / len(cuts) == pytest.approx(0.5, abs=0.03)
    assert directions.count(Direction.OUT) / len(cuts) == pytest.approx(0.25, abs=0.03)
    assert {cut.planes for _, cut in cuts} == {("service",)}
    to_vrm = [targets for targets, cut in cuts if cut.peers == ("vrm",)]
    assert len(to_vrm) / len(cuts) == pytest.approx(0.5, abs=0.03)
    assert any(len(targets) == 3 for targets in to_vrm)
    for targets, cut in cuts:
        assert not set(targets) & set(cut.peers)
    # Either one host, or (from a rack) all outside; each host is somebody's peer at times.
    peers = {cut.peers for targets, cut in cuts if len(targets) == 1}
    assert peers == {("vrm",), *((f"cna-{k:02d}",) for k in range(6))}
    racks = {(targets, cut.peers) for targets, cut in cuts if len(targets) > 1}
    assert (("cna-00", "cna-02", "cna-04"), ("cna-01", "cna-03", "cna-05")) in racks


def test_a_lone_host_is_never_cut_off_from_another() -> None:
    plan = FaultPlan(
        {
            FaultKind.PARTITION: Recurrence(
                after=OFTEN, lasts=SHORT, between=(Between.HOST_HOST,), parameters=LinkCut()
            )
        }
    )
    assert draw(plan, datacenter(hosts=1), HOUR, 1) == ()


def test_hosts_are_cut_off_from_one_array_at_a_time() -> None:
    plan = FaultPlan(
        {
            FaultKind.PARTITION: Recurrence(
                after=OFTEN, lasts=SHORT, between=(Between.HOST_ARRAY,), parameters=LinkCut()
            )
        }
    )
    schedule = draw(plan, datacenter(arrays=2), HOUR, 1)
    peers = [f.parameters.peers for f in schedule if isinstance(f.parameters, LinkCut)]
    assert set(peers) == {("san-0",), ("san-1",)}
    assert draw(plan, datacenter(arrays=0), HOUR, 1) == ()


def test_hosts_are_cut_off_from_the_gateway_where_there_are_clients() -> None:
    plan = FaultPlan(
        {
            FaultKind.PARTITION: Recurrence(
                after=OFTEN, lasts=SHORT, between=(Between.HOST_GATEWAY,), parameters=LinkCut()
            )
        }
    )
    schedule = draw(plan, datacenter(vms=1, clients=True), HOUR, 1)
    assert {f.parameters.peers for f in schedule if isinstance(f.parameters, LinkCut)} == {
        ("gateway",)
    }
    assert draw(plan, datacenter(vms=1), HOUR, 1) == ()


def test_every_array_crashes_by_itself() -> None:
    plan = FaultPlan({FaultKind.ARRAY_CRASH: Recurrence(after=OFTEN, lasts=SHORT)})
    schedule = draw(plan, datacenter(arrays=2), HOUR, 1)
    assert {fault.targets for fault in schedule} == {("san-0",), ("san-1",)}


def test_links_are_impaired_as_the_plan_says() -> None:
    schedule = draw(EVERYTHING, datacenter(), HOUR, 1)
    slow = {f.parameters for f in of(schedule, FaultKind.SLOW_LINK)}
    assert {(p.latency_s, p.loss) for p in slow if isinstance(p, LinkImpairment)} == {(0.2, 0.0)}
    lossy = {f.parameters for f in of(schedule, FaultKind.LOSSY_LINK)}
    assert {(p.latency_s, p.loss) for p in lossy if isinstance(p, LinkImpairment)} == {(0.0, 0.1)}


def test_planes_are_those_of_the_network_without_power_control() -> None:
    assert set(PLANES) == set(Plane) - {Plane.BMC}


def test_guests_crash_for_as_long_as_they_boot_and_bursts_carry_their_load() -> None:
    schedule = draw(EVERYTHING, datacenter(vms=3), HOUR, 1)
    crashes = of(schedule, FaultKind.GUEST_CRASH)
    assert {f.lasts_s for f in crashes} == {7.0}
    assert {f.targets for f in crashes} == {("vm-0",), ("vm-1",), ("vm-2",)}
    assert {f.parameters for f in of(schedule, FaultKind.LOAD_BURST)} == {ExtraLoad(percent=50)}


def test_nothing_befalls_the_guest_of_a_vm_that_nobody_starts() -> None:
    whole = datacenter(vms=3)
    first, *others = whole.vms
    resting = replace(whole, vms=(replace(first, start=False), *others))
    left = tuple(f for f in draw(EVERYTHING, whole, HOUR, 1) if f.targets != (first.spec.name,))
    assert draw(EVERYTHING, resting, HOUR, 1) == left


def test_the_random_plan_makes_an_interesting_ten_minutes() -> None:
    for hosts, vms, least, most in ((8, 40, 8, 16), (20, 200, 22, 38)):
        runs = [draw(random_plan(), datacenter(hosts, 2, vms), 600.0, seed) for seed in range(30)]
        assert least < np.mean([len(run) for run in runs]) < most
        kinds = {each for each in DRAWN if each in random_plan().kinds}
        assert {fault.kind for run in runs for fault in run} == kinds


def test_a_distributed_switch_adds_faults_and_changes_no_others() -> None:
    switched = two_uplinks(hosts=8)
    plain, additional = replace(switched, network=None), set()
    for seed in range(20):
        drawn = draw(random_plan(), switched, HOUR, seed)
        assert tuple(f for f in drawn if not f.kind.spec.needs_switch) == draw(
            random_plan(), plain, HOUR, seed
        )
        additional |= {f.kind for f in drawn if f.kind.spec.needs_switch}
    assert additional == {kind for kind in random_plan().kinds if kind.spec.needs_switch}


def test_a_standby_vrm_adds_faults_and_changes_no_others() -> None:
    alone, drawn = datacenter(vms=5), set[tuple[FaultKind, tuple[str, ...], tuple[str, ...]]]()
    for seed in range(20):
        schedule = draw(random_plan(), replace(alone, standby_vrm=True), 5 * HOUR, seed)
        nodes = {"vrm-1", "vrm-2", "arbiter"}
        added = [fault for fault in schedule if nodes.intersection(fault.targets)]
        assert tuple(f for f in schedule if f not in added) == draw(
            random_plan(), alone, 5 * HOUR, seed
        )
        drawn |= {(f.kind, f.targets, getattr(f.parameters, "peers", ())) for f in added}
    assert {kind for kind, _, peers in drawn if not peers} == OF_VRM_NODES
    assert {(*targets, *peers) for _, targets, peers in drawn if peers} == {
        ("vrm-1", "vrm-2"),
        ("vrm-2", "vrm-1"),
        ("vrm-1", "arbiter"),
        ("vrm-2", "arbiter"),
        ("arbiter", "vrm-1", "vrm-2"),
    }


def test_a_standby_of_an_array_adds_faults_and_changes_no_others() -> None:
    alone = replace(datacenter(vms=5), arrays=(ArraySpec("x", ()), ArraySpec("y", ())))
    alone = replace(alone, standby_vrm=True)
    paired = replace(alone, arrays=(ArraySpec("x", (), standby=True), alone.arrays[1]))
    drawn = set[tuple[FaultKind, tuple[str, ...]]]()
    for seed in range(20):
        schedule = draw(random_plan(), paired, 5 * HOUR, seed)
        ends = {f: (*f.targets, *getattr(f.parameters, "peers", ())) for f in schedule}
        added = {fault for fault in schedule if {"x-a", "x-b"}.intersection(ends[fault])}
        others = tuple(fault for fault in schedule if fault not in added)
        assert others == draw(random_plan(), alone, 5 * HOUR, seed)
        drawn |= {(fault.kind, ends[fault]) for fault in added}
    assert {kind for kind, names in drawn if len(names) == 1} == OF_ARRAY_NODES
    assert {names for _, names in drawn if len(names) > 1} == {
        ("x-a", "x-b"),
        ("x-b", "x-a"),
        ("x-a", "arbiter"),
        ("x-b", "arbiter"),
        ("arbiter", "x-a", "x-b"),
    }


# Written down and read back


def test_a_schedule_is_the_same_after_it_was_written_and_read() -> None:
    schedule = draw(EVERYTHING, datacenter(vms=5), HOUR, 7)
    assert from_records(json.loads(json.dumps(to_records(schedule)))) == schedule


@pytest.mark.parametrize(
    ("kind", "parameters", "said"),
    [
        (
            FaultKind.BANDWIDTH,
            BandwidthLimit(peers=("vrm",), planes=("storage",), bandwidth_bps=1e6),
            "bandwidth on x to and from vrm on storage (bandwidth_bps 1e+06), from 1 s for 5 s",
        ),
        (
            FaultKind.FLAPPING,
            LinkFlapping(peers=("vrm",), direction=Direction.IN, down_s=2.0, up_s=3.0),
            "flapping on x from vrm (down_s 2, up_s 3), from 1 s for 5 s",
        ),
        (
            FaultKind.FULL_DATASTORE,
            DatastoreFill(),
            "full_datastore on x to 100 %, from 1 s for 5 s",
        ),
        (
            FaultKind.GUEST_MEMORY_HOG,
            MemoryHog(rate_bytes_s=5e8),
            "guest_memory_hog on x (rate_bytes_s 5e+08), from 1 s for 5 s",
        ),
        (FaultKind.ARRAY_HANG, None, "array_hang on x, from 1 s for 5 s"),
    ],
)
def test_what_is_not_drawn_is_written_and_read_too(
    kind: FaultKind, parameters: Parameters, said: str
) -> None:
    fault = Fault(kind, 1.0, 5.0, ("x",), parameters)
    assert from_records(json.loads(json.dumps(to_records((fault,))))) == (fault,)
    assert str(fault) == said


@pytest.mark.parametrize(
    ("after_s", "down", "turns_in_s"),
    [(0.0, True, 2.0), (1.5, True, 0.5), (2.0, False, 3.1), (4.0, False, 1.1), (11.0, True, 1.2)],
)
def test_what_flaps_is_cut_and_whole_in_turns(
    after_s: float, down: bool, turns_in_s: float
) -> None:
    flap = LinkFlapping(peers=(), down_s=2.0, up_s=3.0)
    assert flap.is_down(after_s) == down
    assert next(flap.turns_s(after_s)) - after_s == pytest.approx(turns_in_s)


@pytest.mark.parametrize(("down_s", "up_s"), [(0.5, 0.5), (0.2, 0.8), (1.0, 1.0)])
@pytest.mark.parametrize("phase_s", [0.01, 0.33, 0.77])
def test_a_sender_with_the_period_of_a_flapping_link_sees_its_share(down_s, up_s, phase_s):
    flap, cycle_s = LinkFlapping(peers=(), down_s=down_s, up_s=up_s), down_s + up_s
    seen = [flap.is_down(phase_s + turn * cycle_s) for turn in range(1, 41)]
    assert sum(seen) / len(seen) == pytest.approx(down_s / cycle_s, abs=0.03)
    assert next(flap.turns_s(40 * cycle_s - 0.01)) == pytest.approx(40 * cycle_s)


GOOD = {"kind": "host_hang", "at_s": 1, "lasts_s": 2.5, "targets": ["cna-01"]}


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        ({"kind": "fire"}, "faults[0].kind: 'fire' is invalid; expected one of host_crash, "),
        ({"at_s": -1}, "faults[0].at_s: -1 is invalid; expected seconds, 0 or more"),
        ({"at_s": float("nan")}, "faults[0].at_s: nan is invalid; expected seconds, 0 or more"),
        ({"lasts_s": True}, "faults[0].lasts_s: True is invalid; expected seconds, 0 or more"),
        ({"targets": "cna-01"}, "faults[0].targets: 'cna-01' is invalid; expected a list of names"),
        ({"targets": []}, "faults[0].targets: [] is invalid; expected a list of names"),
        ({"loss": 0.1}, "faults[0].loss: unknown key; valid keys: kind, at_s, lasts_s, targets"),
        ({"kind": "partition"}, "faults[0].peers: missing; expected a list of names"),
        (
            {"kind": "lossy_link", "peers": ["vrm"], "loss": 2},
            "faults[0].loss: 2 is invalid; expected a share from 0 to 1",
        ),
        (
            {"kind": "partition", "peers": ["vrm"], "planes": ["bmc"]},
            "faults[0].planes: ['bmc'] is invalid; expected a list of management, storage, ",
        ),
        (
            {"kind": "partition", "peers": ["vrm"], "direction": "up"},
            "faults[0].direction: 'up' is invalid; expected one of both, out, in",
        ),
        (
            {"kind": "clock_offset", "offset_s": float("inf")},
            "faults[0].offset_s: inf is invalid; expected seconds, negative for a clock that is "
            "behind",
        ),
        ({"kind": "load_burst"}, "faults[0].percent: missing; expected percent, 0 or more"),
    ],
)
def test_a_mistake_in_a_written_schedule_names_its_place(
    change: dict[str, object], sentence: str
) -> None:
    assert len(from_records([GOOD])) == 1
    with pytest.raises(InvalidInput) as refused:
        from_records([{**GOOD, **change}])
    assert str(refused.value).startswith(sentence)


def test_what_is_no_schedule_is_refused() -> None:
    records: list[object] = [{}, None, "faults", [1]]
    for nothing in records:
        with pytest.raises(InvalidInput, match="faults"):
            from_records(nothing)
    short = {key: value for key, value in GOOD.items() if key != "at_s"}
    with pytest.raises(InvalidInput, match="faults\\[1\\]\\.at_s: missing; expected seconds"):
        from_records([GOOD, short])


def test_a_fault_says_what_it_is() -> None:
    records = [
        {**GOOD, "kind": "host_crash", "targets": ["cna-01", "cna-02"]},
        {**GOOD, "kind": "slow_link", "peers": ["vrm"], "direction": "in", "latency_s": 0.2},
        {**GOOD, "kind": "partition", "peers": ["vrm"], "planes": ["service"]},
        {**GOOD, "kind": "load_burst", "targets": ["web"], "percent": 50},
    ]
    assert [str(fault) for fault in from_records(records)] == [
        "host_crash on cna-01, cna-02, from 1 s for 2.5 s",
        "partition on cna-01 to and from vrm on service, from 1 s for 2.5 s",
        "slow_link on cna-01 from vrm (latency_s 0.2), from 1 s for 2.5 s",
        "load_burst on web by 50 %, from 1 s for 2.5 s",
    ]
