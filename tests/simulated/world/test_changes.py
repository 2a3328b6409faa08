"""Changes of runs: they are carried out at their instants, and survive a manifest."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from google.protobuf import descriptor_pool
from google.protobuf.descriptor import Descriptor

from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.simulated.runs.change_records import from_records, to_records
from cluster.simulated.runs.changes import (
    AddedFault,
    LeftOutFault,
    ReplacedPolicy,
    RunChange,
    SentRequest,
)
from cluster.simulated.runs.disturbances import schedule_of
from cluster.simulated.runs.run import run
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.experiment.evidence import OrderOutcome
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.plan import FaultPlan, Recurrence
from fusion.chaos.faults.schedule import Fault
from fusion.errors import InvalidInput
from tests.released.any_vrm import filled
from tests.support.worlds.small_worlds import small_request

CRASH = Fault(FaultKind.HOST_CRASH, 8.0, 3.0, ("cna-01",))
CUT = Fault(FaultKind.PARTITION, 9.5, 3.0, ("cna-01",), LinkCut(peers=("vrm",)))
START, STOP = "/fusion.v1.Vrm/StartVm", "/fusion.v1.Vrm/StopVm"


def start(vm: str, at_s: float) -> SentRequest:
    return SentRequest(at_s, START, vrm_pb2.VmOrder(request_id=f"start-{vm}", vm=vm))


def stop(vm: str, at_s: float) -> SentRequest:
    order = vrm_pb2.VmOrder(request_id=f"test-{vm}", vm=vm, mode=common_pb2.STOP_MODE_FORCE)
    return SentRequest(at_s, STOP, order)


def test_a_request_is_sent_at_its_instant_and_followed() -> None:
    request = small_request(for_s=40.0)
    outcome = run(request.with_changes([stop("web-02", 20.0), stop("nobody", 15.0)]))
    refused, done = outcome.requests
    assert (refused.at_s, refused.outcome) == (15.0, OrderOutcome.REFUSED)
    assert "nobody" in refused.refused
    assert (str(done), done.outcome) == ("StopVm web-02", OrderOutcome.DONE)
    assert outcome.sound
    assert outcome.digest != run(request).digest


def test_a_change_after_the_end_changes_nothing() -> None:
    request = small_request()
    assert run(request.with_changes([stop("web-02", 20.0)])).digest == run(request).digest


def test_changes_survive_a_manifest() -> None:
    changes = (
        stop("web-01", 1.0),
        LeftOutFault(2.0, CRASH),
        ReplacedPolicy(3.0, "production", "/here/best.py:Best"),
        AddedFault(CRASH),
        AddedFault(CUT),
    )
    assert from_records(to_records(changes)) == changes


def _requests() -> list[tuple[str, Descriptor]]:
    file = descriptor_pool.Default().FindFileContainingSymbol("fusion.v1.Vrm")
    names = {file.name, "cluster/rpc/v1/balancing.proto", "cluster/rpc/v1/network.proto"}
    services = [
        service
        for name in sorted(names)
        for service in descriptor_pool.Default().FindFileByName(name).services_by_name.values()
    ]
    return [
        (f"/{service.full_name}/{method.name}", method.input_type)
        for service in services
        for method in service.methods
        if not (method.client_streaming or method.server_streaming)
    ]


@pytest.mark.parametrize("variant", range(3))
def test_every_message_survives_with_all_its_fields(variant: int) -> None:
    changes = tuple(SentRequest(1.0, name, filled(kind, variant)) for name, kind in _requests())
    for change in changes:
        mask = getattr(change.message, "mask", None)
        if mask is not None:
            mask.paths[:] = [field.name for field in change.message.DESCRIPTOR.fields]
    assert len(changes) > 40
    assert from_records(to_records(changes)) == changes


@pytest.mark.parametrize(
    ("record", "mistake"),
    [
        ({}, "not a change with a time"),
        ({"at_s": 1.0}, "not a change of a run"),
        ({"at_s": 1.0, "request": "/fusion.v1.Vrm/Nothing", "message": {}}, "not a VRM method"),
        ({"at_s": 1.0, "request": STOP, "message": {"nothing": 1}}, "nothing"),
        ({"at_s": 1.0, "request": "/fusion.v1.Vrm/WatchEvents", "message": {}}, "stream"),
        ({"at_s": 1.0, "add": [{"kind": "flood"}]}, "flood"),
    ],
)
def test_a_damaged_record_is_refused_with_its_place(record: object, mistake: str) -> None:
    with pytest.raises(InvalidInput, match=rf"^changes\[0\]: .*{mistake}"):
        from_records([record])


def test_requests_keep_their_order_within_an_instant() -> None:
    first, second = stop("web-02", 5.0), stop("web-01", 5.0)
    request = replace(small_request(), changes=(first,)).with_changes([second, stop("web-03", 4.0)])
    assert [change.target for change in request.changes if isinstance(change, SentRequest)] == [
        "web-03",
        "web-02",
        "web-01",
    ]


CRASHES = FaultPlan(
    {FaultKind.HOST_CRASH: Recurrence(after=Exponential(15.0), lasts=Exponential(3.0))}, heal_s=10.0
)


def test_a_fault_that_is_left_out_leaves_the_others() -> None:
    request = small_request(for_s=90.0)
    request = replace(request, datacenter=replace(request.datacenter, faults=CRASHES))
    schedule = schedule_of(request)
    assert len(schedule) > 2
    left_out = schedule[1]

    class Begun:
        faults: tuple[Fault, ...] = ()

        def observe(self, world: SimulatedWorld) -> None:
            self.faults = tuple(span.fault for span in world.faults)

    begun = Begun()
    changed = request.with_changes([LeftOutFault(left_out.at_s - 0.5, left_out)])
    outcome = run(changed, observers=[begun])
    assert outcome.sound, outcome
    assert begun.faults == (schedule[0], *schedule[2:])


def test_a_fault_can_be_added_to_a_run_without_any() -> None:
    outcome = run(small_request(for_s=60.0).with_changes([AddedFault(CRASH)]))
    assert outcome.sound, outcome
    assert outcome.digest != run(small_request(for_s=60.0)).digest


def test_an_added_fault_can_be_left_out_again() -> None:
    request = small_request()
    changed = request.with_changes([AddedFault(CRASH), LeftOutFault(5.0, CRASH)])
    assert run(changed).digest == run(request).digest


def test_a_fault_that_has_begun_cannot_be_left_out() -> None:
    outcome = run(small_request().with_changes([LeftOutFault(9.0, CRASH)]))
    assert outcome.failure is not None
    assert "host_crash on cna-01" in outcome.failure.text


LAST = """
from fusion.policy.placement import Decision


class Last:
    def place(self, request, hosts):
        return Decision(hosts.names[-1])
"""


@pytest.mark.parametrize("restarts", [False, True])
def test_a_policy_is_replaced_also_for_later_starts_of_the_vrm(
    tmp_path: Path, restarts: bool
) -> None:
    (tmp_path / "last.py").write_text(LAST)
    changes: list[RunChange] = [ReplacedPolicy(12.0, "production", f"{tmp_path}/last.py:Last")]
    if restarts:
        changes.append(AddedFault(Fault(FaultKind.VRM_CRASH, 14.0, 1.0, ("vrm",))))
    changes += [stop("web-01", 25.0), start("web-01", 30.0)]

    class Host:
        now = ""

        def observe(self, world: SimulatedWorld) -> None:
            assert world.vrm is not None
            if world.vrm.facts is not None:
                self.now = "".join(vm.host for vm in world.vrm.facts.vms() if vm.number == 1)

    host = Host()
    outcome = run(small_request(for_s=50.0).with_changes(changes), observers=[host])
    assert outcome.sound, outcome
    assert host.now == "cna-03"
    pack = replace(changes[0], policy="pack")
    packed = run(small_request(for_s=50.0).with_changes([pack, *changes[1:]]), observers=[host])
    assert packed.sound, packed
    assert host.now != "cna-03"
