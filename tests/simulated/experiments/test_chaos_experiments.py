"""Experiments in the simulated world: the procedure, and those that come with the emulator."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.runtime.injector import Health
from cluster.runtime.network import Plane
from cluster.simulated.chaos.injector import SimulatedInjector
from cluster.simulated.network.channel import SimulatedChannel
from cluster.simulated.network.network import SimulatedNetwork
from cluster.tools.chaos.file import Loaded, experiments, load
from cluster.tools.chaos.file.commands import with_command
from cluster.tools.chaos.preflight.blast_radius import blast_radius
from cluster.tools.chaos.preflight.expected_targets import expected_targets
from cluster.tools.chaos.runner import ExperimentProgress
from cluster.tools.chaos.simulated.seeds import run_seeds
from cluster.tools.chaos.simulated.simulated_experiment import carry_out, run_in_new_world
from fusion.chaos.experiment.evidence import ClientResult, Evidence, Judgement, Run, Span
from fusion.chaos.experiment.links import planes_between
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import (
    Comparison,
    Condition,
    Experiment,
    ExperimentStep,
    Hypothesis,
    PlannedFault,
    Selector,
    When,
)
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    PLANES,
    BandwidthLimit,
    DatastoreFill,
    ExtraLoad,
    LinkCut,
    LinkFlapping,
    LinkImpairment,
    MemoryHog,
    Parameters,
)
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError
from fusion.spec import GIB, ArraySpec, ClientSpec, DatastoreSpec, VolumeSpec
from tests.support.commands.single_role import alone
from tests.support.experiments.lab_experiments import only_one_launch
from tests.support.monitoring.raised_alarms import raised_alarms
from tests.support.plugins.seeded_tests import at_night
from tests.support.programs.program_experiments import allowed, assert_held
from tests.support.worlds.small_worlds import small_datacenter

ALL_RUN = Hypothesis("all run", Condition("vms_running_share", Comparison.AT_LEAST, 1.0))
PLUG = PlannedFault("plug", FaultKind.HOST_CRASH, 5.0, 25.0, Selector(host_of="web-01"))

#: Stands in for the run without faults, so that every hypothesis passes there.
NOTHING = Run((), {})


def small(*faults: PlannedFault, **changes: Any) -> Loaded:
    """Return an experiment with three hosts, six VMs and clients of three of them."""
    clients = tuple(ClientSpec(f"shop-{k}", f"web-0{k}") for k in range(1, 4))
    experiment = Experiment(
        name="small",
        question="What?",
        scenario="small",
        duration_s=45.0,
        faults=faults,
        hypotheses=(ALL_RUN,),
        settle_s=5.0,
    )
    plain = small_datacenter()
    volume = VolumeSpec("ds-1", "san-1", GIB)
    datacenter = replace(
        plain,
        vms=tuple(
            replace(planned, spec=replace(planned.spec, volumes=(volume,))) for planned in plain.vms
        ),
        arrays=(ArraySpec("san-1", (DatastoreSpec("ds-1", 1000 * GIB),)),),
        lease_s=4.0,
        renewal_s=1.0,
        clients=clients,
    )
    return Loaded("small", replace(experiment, **changes), datacenter).with_seed(3)


EXPECTED = (
    Condition("alarm_s", Comparison.AT_MOST, 15.0, "host.dead"),
    Condition("alarms", Comparison.EQUAL, 1.0, "host.dis*"),
    Condition("alarms", Comparison.EQUAL, 0.0, "vm.failover.gave-up"),
)


@cache
def plugged() -> Evidence:
    """Return the evidence of an experiment that several tests check."""
    return carry_out(small(PLUG, expectations=EXPECTED))


def test_a_lost_host_is_seen_by_everybody() -> None:
    evidence = plugged()
    run = evidence.run
    assert run.outcomes["alarm_s@host.dead"] > run.outcomes["alarm_s"] > 0.0
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    (fault,) = run.faults
    assert (fault.observed, fault.unhealed) == (True, "")
    assert fault.began_s == pytest.approx(5.0, abs=0.1)
    assert fault.ended_s == pytest.approx(30.0, abs=0.1)
    (host,) = fault.targets
    assert {recovery.from_host for recovery in run.recoveries} == {host}
    recovery = next(each for each in run.recoveries if each.vm == "web-01")
    assert [phase for phase, _ in recovery.phases] == ["detect", "fence", "queue", "place", "boot"]
    assert run.outcomes["rto_s"] == pytest.approx(
        max(sum(spent_s for _, spent_s in each.phases) for each in run.recoveries)
    )
    seen = next(client for client in run.clients if client.vm == "web-01")
    ((from_s, to_s),) = seen.gaps
    assert from_s <= 5.1 < to_s
    assert run.outcomes["longest_gap_s"] >= seen.longest_gap_s >= to_s - from_s
    assert run.outcomes["errors"] == sum(each.requests - each.answered for each in run.clients)
    assert {host, "web-01"} <= set(evidence.blast.actual)
    assert set(evidence.blast.planned) == {"cna-01", "cna-02", "cna-03"}
    assert set(evidence.blast.carried) == {recovery.vm for recovery in run.recoveries}
    states = [span.state for span in run.states if span.entity == host]
    assert states[0] == states[-1] == "normal"
    assert len(states) > 2
    assert any(event.severity != "info" for event in run.events)


@pytest.mark.seeds(3)
def test_whom_a_seed_strikes_is_known_before(seed: int) -> None:
    anybody = Selector(role="host", count=1)
    loaded = small(
        PlannedFault("first", FaultKind.HOST_CRASH, 2.0, 12.0, anybody),
        # another host than the first
        PlannedFault("second", FaultKind.HOST_HANG, 4.0, 8.0, anybody),
        PlannedFault("guest", FaultKind.GUEST_CRASH, 6.0, 0.0, Selector(role="vm", count=2)),
        replace(PLUG, at_s=30.0, lasts_s=2.0),
    ).with_seed(seed)
    foreseen = {aim.fault.name: aim.targets for aim in expected_targets(loaded)}
    struck = {
        fault.name: fault.targets for fault in run_in_new_world(loaded, faulted=True).run.faults
    }
    assert foreseen.pop("plug") == ()  # the VM's host is determined when the fault begins
    assert struck.pop("plug")
    assert foreseen == struck
    assert not set(struck["first"]) & set(struck["second"])


def test_links_are_known_to_be_used_where_anybody_speaks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise a fault of such a link would be refused as one without effect."""
    used: set[tuple[str, str, str]] = set()
    speak = SimulatedNetwork.channel

    def noted(
        self: SimulatedNetwork, peer: str, plane: Plane = Plane.MANAGEMENT
    ) -> SimulatedChannel:
        used.add((self.node, peer, plane.value))
        return speak(self, peer, plane)

    monkeypatch.setattr(SimulatedNetwork, "channel", noted)
    cut = PlannedFault(
        "cut", FaultKind.PARTITION, 5.0, 20.0, Selector(("cna-01",)), None, LinkCut(peers=())
    )
    orders = (with_command(ExperimentStep(30.0, "migrate", Selector(role="vm", count=3))),)
    loaded = small(cut, orders=orders)
    carry_out(loaded, control=NOTHING)
    parties = Parties.of(loaded.datacenter)
    between = {
        (one, other, plane) for one, other, plane in used if one != "operator" and plane in PLANES
    }
    between.remove(("gateway", "san-1", "storage"))  # it only measures data loss, after the run
    assert {plane for _, _, plane in between} == {*PLANES}
    for one, other, plane in between:
        assert plane in planes_between([one], [other], parties), (one, other, plane)


def test_a_vm_that_only_the_vrm_lost_sight_of_did_not_suffer() -> None:
    served = ClientResult("shop-1", "web-01", 9, 9, 0.5, (), (), 0, 0)
    missed = replace(served, vm="web-02", gaps=((3.0, 5.0),))
    names = "web-01", "web-02", "web-03"  # the last has no clients
    unknown = tuple(Span(name, "unknown", 3.0, 4.0) for name in names)
    run = Run((), {}, states=unknown, clients=(served, missed))
    assert set(blast_radius(small(PLUG), run).actual) == {"web-02", "web-03"}
    stopped = replace(run, states=(replace(unknown[0], state="stopped"),))
    assert set(blast_radius(small(PLUG), stopped).actual) == {"web-01", "web-02"}


def test_faults_are_in_time_though_nobody_answers_a_look() -> None:
    hang = PlannedFault("hang", FaultKind.VRM_HANG, 5.0, 20.0, Selector(("vrm",)))
    crash = PlannedFault("crash", FaultKind.HOST_CRASH, 12.0, 11.0, Selector(("cna-01",)))
    evidence = carry_out(small(hang, crash, look_s=10.0), control=NOTHING)
    found = {each.name: each for each in evidence.run.faults}
    assert (found["hang"].began_s, found["hang"].ended_s) == pytest.approx((5.0, 25.0), abs=0.1)
    assert (found["crash"].began_s, found["crash"].ended_s) == pytest.approx((12.0, 23.0), abs=0.1)


def test_vms_that_are_not_to_run_or_migrate_do_not_suffer() -> None:
    idle = small(orders=(with_command(ExperimentStep(2.0, "migrate", Selector(("web-02",)))),))
    vms = [replace(vm, start=vm.spec.name != "web-05") for vm in idle.datacenter.vms]
    datacenter = replace(idle.datacenter, vms=tuple(vms))
    evidence = carry_out(replace(idle, datacenter=datacenter), control=NOTHING)
    assert [each.vm for each in evidence.run.migrations] == ["web-02"]
    assert not {"web-02", "web-05"} & set(evidence.blast.actual)


def test_data_loss_is_known_whether_or_not_a_vm_runs() -> None:
    of_all = Condition("lost_durable_entries", Comparison.EQUAL, 0.0)
    of_one = replace(of_all, pattern="web-0[23]")
    idle = small(PLUG, expectations=(of_all, of_one))
    vms = [
        replace(vm, spec=replace(vm.spec, ha=vm.spec.name != "web-01"), start=name != "web-03")
        for vm in idle.datacenter.vms
        for name in (vm.spec.name,)
    ]
    datacenter = replace(idle.datacenter, vms=tuple(vms))
    evidence = carry_out(replace(idle, datacenter=datacenter), control=NOTHING)
    lost = {client.vm: client.lost for client in evidence.run.clients}
    assert lost == {"web-01": 0, "web-02": 0, "web-03": 0}  # stays down; back; never began
    all_of_them, one = evidence.verdict.findings[-2:]
    assert all_of_them.judgement is Judgement.PASS
    assert one.judgement is Judgement.PASS


def test_the_control_is_without_faults_and_of_the_same_length() -> None:
    control = plugged().control
    assert control.faults == ()
    assert control.recoveries == ()
    assert control.samples[-1].at_s == 45.0
    assert len(control.samples) + control.left_out.skipped_s == 46
    assert all(look.values["vms_running_share"] == 1.0 for look in control.samples)
    assert control.outcomes["errors"] == control.outcomes["violations"] == 0.0
    assert "rto_s" not in control.outcomes


def test_one_seed_has_one_digest_with_and_without_a_control_before() -> None:
    first = plugged()
    again = carry_out(small(PLUG, expectations=EXPECTED), control=first.control)
    assert first.digest == again.digest
    assert first.run == again.run
    other = carry_out(small(PLUG).with_seed(4), control=first.control)
    assert other.digest != first.digest


def test_every_fault_of_the_world_can_be_struck_seen_and_healed() -> None:
    vrm, host = Selector(names=("vrm",)), Selector(names=("cna-02",))
    faults = (
        PlannedFault("vrm", FaultKind.VRM_CRASH, 2.0, 5.0, vrm),
        PlannedFault("hang", FaultKind.HOST_HANG, 8.0, 4.0, host),
        PlannedFault(
            "slow", FaultKind.SLOW_LINK, 9.0, 8.0, vrm, parameters=LinkImpairment(latency_s=0.1)
        ),
        PlannedFault("guest", FaultKind.GUEST_CRASH, 14.0, 0.0, Selector(names=("web-02",))),
        PlannedFault(
            "load", FaultKind.LOAD_BURST, 16.0, 5.0, Selector(names=("web-03",)),
            parameters=ExtraLoad(percent=50.0),
        ),
    )  # fmt: skip
    evidence = carry_out(small(*faults), control=NOTHING)
    assert [fault.name for fault in evidence.run.faults] == ["vrm", "hang", "slow", "guest", "load"]
    assert all(fault.observed and not fault.unhealed for fault in evidence.run.faults)
    assert {0.0, 1.0} == {look.values["vrm_up"] for look in evidence.run.samples}
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict


def test_faults_of_storage_the_gateway_and_narrow_links_have_their_effects() -> None:
    def fault(
        name: str, kind: FaultKind, at_s: float, lasts_s: float, target: str, *more: Parameters
    ) -> PlannedFault:
        selector = Selector(names=(target,))
        return PlannedFault(name, kind, at_s, lasts_s, selector, parameters=next(iter(more), None))

    narrow, flap = (
        BandwidthLimit(peers=(), bandwidth_bps=20e3),
        LinkFlapping(peers=(), down_s=1.0, up_s=1.0),
    )
    hog = MemoryHog(rate_bytes_s=1e9)
    evidence = carry_out(
        small(
            fault("narrow", FaultKind.BANDWIDTH, 2.0, 4.0, "san-1", narrow),
            fault("flaps", FaultKind.FLAPPING, 8.0, 4.0, "vrm", flap),
            fault("array", FaultKind.ARRAY_HANG, 14.0, 3.0, "san-1"),
            fault("dead", FaultKind.GATEWAY_CRASH, 20.0, 3.0, "gateway"),
            fault("still", FaultKind.GATEWAY_HANG, 25.0, 3.0, "gateway"),
            fault("full", FaultKind.FULL_DATASTORE, 30.0, 6.0, "ds-1", DatastoreFill()),
            fault("anew", FaultKind.ARRAY_CRASH, 32.0, 1.0, "san-1"),
            fault("hog", FaultKind.GUEST_MEMORY_HOG, 30.0, 6.0, "web-0[23]", hog),
        ),
        control=NOTHING,
    )
    run = evidence.run
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    assert [(each.observed, each.unhealed) for each in run.faults] == [(True, "")] * 8
    assert run.outcomes["lost_durable_entries"] == run.outcomes["violations"] == 0.0

    def seen(figure: str, from_s: int, to_s: int) -> list[float | None]:
        return [look.values.get(figure) for look in run.samples[from_s : to_s + 1]]

    quick_s, slow_s = seen("latency_p95_s", 1, 1)[0], seen("latency_p95_s", 5, 5)[0]
    assert quick_s is not None
    assert slow_s is not None
    assert slow_s > 50 * quick_s  # 400 bytes take 0.16 s each way
    assert seen("answered_share", 15, 17) == [None, None, 0.0]  # the array queues, and then:
    assert seen("answered_share", 19, 20) == [1.0] * 2
    assert seen("answered_share", 21, 23) == [None] * 3
    # The sample at 28 s is taken as the gateway wakes, before or after requests of its clients.
    assert seen("answered_share", 26, 27) == [None] * 2
    assert seen("answered_share", 29, 29) == [1.0]
    assert seen("datastore_used_share", 31, 32) == [1.0] * 2
    assert seen("datastore_used_share", 34, 36) == [1.0] * 3  # its array restarted
    assert seen("vms_running", 31, 36) == [0.0] * 6  # also those without clients are frozen
    assert seen("vms_running", 38, 45) == [6.0] * 8
    assert 1.0 not in seen("datastore_used_share", 38, 45)


def test_an_abort_heals_everything_at_once() -> None:
    abort = Condition("vrm_up", Comparison.AT_MOST, 0.0)
    vrm = PlannedFault("vrm", FaultKind.VRM_CRASH, 6.0, 30.0, Selector(names=("vrm",)))
    evidence = carry_out(small(PLUG, vrm, aborts=(abort,)), control=NOTHING)
    run = evidence.run
    assert evidence.verdict.judgement is Judgement.ABORTED
    assert run.aborted == f"The run was aborted at {run.samples[-1].at_s:g}s: VRM up ≤ 0 %."
    assert run.samples[-1].at_s == pytest.approx(7.0, abs=0.1)
    assert all(fault.ended_s < 9.0 and not fault.unhealed for fault in run.faults)


def test_without_a_steady_state_nothing_is_struck() -> None:
    never = Hypothesis("impossible", Condition("hosts_normal", Comparison.AT_LEAST, 4.0), When.EDGE)
    evidence = carry_out(small(PLUG, hypotheses=(never,)), control=NOTHING)
    assert evidence.run.faults == ()
    assert evidence.run.samples[-1].at_s == pytest.approx(5.0)
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE


def test_an_interrupt_ends_it_in_good_order() -> None:
    looked: list[ExperimentProgress] = []

    def interrupted() -> bool:
        return any(glance.phase == "faults" and glance.at_s > 10 for glance in looked)

    evidence = carry_out(
        small(PLUG), control=NOTHING, watcher=looked.append, interrupted=interrupted
    )
    assert evidence.verdict.judgement is Judgement.ABORTED
    assert evidence.run.aborted.startswith("The run was interrupted")
    assert not evidence.run.faults[0].unhealed
    shown = [glance.faults for glance in looked if glance.faults]
    assert shown
    assert all(faults["plug"].acting for faults in shown)


async def _refuses(self: object, fault: Fault) -> str:
    raise FusionError("there is no such switch")


async def _sticks(self: object, name: str) -> None:
    raise FusionError("the switch is stuck")


async def _idle(self: object, name: str) -> Health:
    return Health(False, "nothing is seen")


@pytest.mark.parametrize(
    ("method", "broken", "why"),
    [
        (
            "inject",
            _refuses,
            "The fault plug had no visible effect: there is no such switch.",
        ),
        ("health", _idle, "The fault plug had no visible effect: nothing is seen."),
        ("heal", _sticks, "The fault plug could not be healed: the switch is stuck"),
    ],
)
def test_what_does_not_go_as_planned_is_said(
    monkeypatch: pytest.MonkeyPatch, method: str, broken: Callable[..., Any], why: str
) -> None:
    monkeypatch.setattr(SimulatedInjector, method, broken)
    end = Hypothesis("up", Condition("vrm_up", Comparison.EQUAL, 1.0))
    verdict = carry_out(small(PLUG, hypotheses=(end,)), control=NOTHING).verdict
    assert (verdict.judgement, verdict.why) == (Judgement.INCONCLUSIVE, why)


def test_what_fails_in_the_world_is_told_as_such(monkeypatch: pytest.MonkeyPatch) -> None:
    async def planted(self: object, fault: Fault) -> str:
        raise KeyError("planted")

    monkeypatch.setattr(SimulatedInjector, "inject", planted)
    verdict = carry_out(small(PLUG), control=NOTHING).verdict
    assert verdict.judgement is Judgement.ABORTED
    assert "planted" in verdict.why


def test_many_seeds_tell_the_same_as_each_alone() -> None:
    loaded = small(PLUG)
    found = {each.seed: each for each in run_seeds(loaded, (1, 2), 1)}
    assert sorted(found) == [1, 2]
    control = run_in_new_world(loaded.with_seed(1), faulted=False).run
    alone = carry_out(loaded.with_seed(2), control=control)
    assert found[2].digest == alone.digest
    assert found[2].outcomes == alone.run.outcomes
    assert found[2].verdict == alone.verdict
    assert len({each.digest for each in found.values()}) == 2


def test_many_seeds_share_one_launch() -> None:
    """Only where this process has no other threads, as on the command line."""
    alone(share_one_launch)


def share_one_launch() -> None:
    loaded = small(PLUG)
    with only_one_launch():
        found = {each.seed: each.digest for each in run_seeds(loaded, (1, 2), 1)}
    assert found[2] == carry_out(loaded.with_seed(2), control=NOTHING).digest, found
    assert len(set(found.values())) == 2, found


@cache
def listed_alarms(which: str = "raised") -> dict[str, set[str]]:
    """Return the alarms of each packaged experiment; ``varying`` ones depend on the seed."""
    listed = yaml.safe_load(Path(__file__).with_name("packaged_alarms.yaml").read_text("utf-8"))
    return {name: set(alarms) for name, alarms in listed[which].items()}


def test_the_alarms_of_each_packaged_experiment_are_listed() -> None:
    assert set(listed_alarms()) == {*experiments()}
    assert set(listed_alarms("varying")) <= {*experiments()}


#: These run at the speed of the wall clock.
WITH_PROGRAMS = [name for name in experiments() if re.search("etcd|keepalived|patroni|redis", name)]
LONG = ("an-hour-of-random-faults", "a-host-dies-while-others-are-emptied", *WITH_PROGRAMS)


@pytest.mark.parametrize("name", WITH_PROGRAMS)
def test_faults_of_packaged_experiments_with_programs_strike_the_model(name: str) -> None:
    loaded = load(name)
    assert loaded.datacenter.programs is not None
    run = run_in_new_world(loaded, faulted=True).run
    assert (run.aborted, run.violations) == ("", ())
    assert run.faults or run.migrations
    assert all(fault.observed and not fault.unhealed for fault in run.faults)


@pytest.mark.seeds(1)
@pytest.mark.timeout(360)  # one of them lasts an hour
@pytest.mark.parametrize(
    "name", [*(name for name in experiments() if name not in LONG), *at_night(*LONG)]
)
def test_packaged_experiments_pass(name: str, seed: int, is_listed: bool) -> None:
    # Further seeds search for defects, and fewer messages would find fewer.
    loaded = replace(allowed(load(name)), is_exact=not is_listed)
    with raised_alarms() as alarms:
        evidence = carry_out(loaded.with_seed(seed), control=NOTHING)
    assert_held(evidence)
    varying = listed_alarms("varying").get(name, set()) if seed != loaded.experiment.seed else set()
    assert alarms.names - varying == listed_alarms()[name] - varying
    assert alarms.active == set()
    assert all(not fault.unhealed for fault in evidence.run.faults)
    if is_listed and name.startswith("a-host-dies-while-"):  # it is timed to hit the moves
        (fault,), migrations = evidence.run.faults, evidence.run.migrations
        assert any(each.began_s < fault.began_s < each.ended_s for each in migrations)


def test_the_loss_of_an_uplink_is_noticed_where_it_is_the_only_one() -> None:
    loaded = load("one-of-two-uplinks-fails")
    network, hosts = loaded.datacenter.network, loaded.datacenter.hosts
    assert network is not None
    single = [
        replace(each, uplinks=each.uplinks[:1]) if len(each.uplinks) > 1 else each
        for each in network.wiring.hosts
    ]
    wiring = replace(network.wiring, hosts=tuple(single))
    datacenter = replace(
        loaded.datacenter,
        network=replace(network, wiring=wiring),
        hosts=tuple(replace(host, nics=host.nics[:1]) for host in hosts),
    )
    evidence = carry_out(replace(loaded, datacenter=datacenter), control=NOTHING)
    assert evidence.verdict.judgement is Judgement.FAIL, evidence.verdict
    assert evidence.run.outcomes["errors"] > 50


def test_an_experiment_without_faults_can_fail() -> None:
    """A control would show the same, which makes experiments with faults inconclusive."""
    migrate = with_command(ExperimentStep(5.0, "migrate", vms=Selector(("web-01",))))
    none = Condition("migrations_moved", Comparison.EQUAL, 0.0)
    evidence = carry_out(small(orders=(migrate,), expectations=(none,)))
    assert evidence.control == Run((), {})
    assert evidence.verdict.judgement is Judgement.FAIL


def test_a_shared_control_is_what_each_would_measure_for_itself() -> None:
    loaded = small(PLUG)
    more = Hypothesis("web-01 runs", Condition("vms_running", Comparison.EQUAL, 1.0, "web-01"))
    asked = replace(loaded.experiment, hypotheses=(ALL_RUN, more))
    shared = run_in_new_world(replace(loaded, experiment=asked), faulted=False)
    alone = run_in_new_world(loaded, faulted=False)
    assert shared.digest == alone.digest
    assert shared.run.outcomes.items() >= alone.run.outcomes.items()
    for both, one in zip(shared.run.samples, alone.run.samples, strict=True):
        assert both.values.items() >= one.values.items()
