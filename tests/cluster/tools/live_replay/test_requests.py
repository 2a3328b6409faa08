"""Requests of a live datacenter, in the words of another one."""

from __future__ import annotations

from google.protobuf.message import Message

from cluster.roles.vrm.request_log.log import AcceptedRequest
from cluster.rpc.v1 import alarms_pb2, balancing_pb2, common_pb2, transfers_pb2, volumes_pb2
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.simulated.runs.changes import SentRequest
from cluster.tools.live_replay.requests import Translation


def entry(
    number: int, method: str, message: Message, answer: Message | None = None
) -> AcceptedRequest:
    reply = b"" if answer is None else answer.SerializeToString()
    return AcceptedRequest(
        number, 10.0 * number, f"/fusion.v1.{method}", message.SerializeToString(), reply
    )


def task(number: int, entity: str = "", name: str = "", kind: str = "") -> vrm.Task:
    return vrm.Task(id=f"t-{number:06d}", entity=entity, entity_name=name, kind=kind)


def translated(
    *log: AcceptedRequest, specs: dict[str, common_pb2.VmSpec] | None = None
) -> tuple[list[SentRequest], list[str]]:
    """Translate ``log`` for a datacenter file with two VMs; return it with what is missing."""
    translation = Translation(2, {}, specs or {})
    return translation.changes(log), translation.missing


def test_a_cancelled_task_is_named_by_its_request() -> None:
    migrate, cancel = vrm.MigrateVmOrder(vm="web-01"), vrm.CancelTaskRequest(id="t-000007")
    first = entry(1, "Vrm/MigrateVm", migrate, task(7, "i-00000001", "web-01"))
    (moved, cancelled), missing = translated(first, entry(2, "Vrm/CancelTask", cancel, task(7)))
    assert isinstance(moved.message, vrm.MigrateVmOrder)
    assert moved.message.request_id
    assert cancelled.message == vrm.CancelTaskRequest(request_id=moved.message.request_id)
    assert missing == []


def test_a_task_of_the_vrm_itself_cannot_be_cancelled_again() -> None:
    answer = task(7, "i-00000001", "web-01", "vm.migrate")
    found = translated(entry(1, "Vrm/CancelTask", vrm.CancelTaskRequest(id="t-000007"), answer))
    assert found == (
        [],
        ["CancelTask at 10.0 s: no logged request started the vm.migrate of web-01"],
    )


def test_identities_of_later_objects_become_names_at_any_depth() -> None:
    created = entry(1, "Vrm/CreateVm", vrm.CreateVmRequest(), task(1, "i-00000105", "new"))
    volume = entry(
        2,
        "Volumes/CreateVolume",
        volumes_pb2.CreateVolumeOrder(name="d"),
        task(2, "vol-00000106", "d"),
    )
    rule = balancing_pb2.PlacementRule(name="apart", vms=["i-00000105", "i-00000002", "web-*"])
    added = entry(3, "PlacementRules/AddRule", balancing_pb2.AddRuleRequest(rule=rule))
    order = volumes_pb2.AttachVolumeOrder(volume="vol-00000106", vm="i-00000105")
    changes, missing = translated(created, volume, added, entry(4, "Volumes/AttachVolume", order))
    assert missing == []
    request, attach = changes[2].message, changes[3].message
    assert isinstance(request, balancing_pb2.AddRuleRequest)
    assert request.rule.vms == ["new", "i-00000002", "web-*"]
    assert isinstance(attach, volumes_pb2.AttachVolumeOrder)
    assert (attach.volume, attach.vm) == ("d", "new")


def test_an_unknown_identity_is_not_taken_for_another_vm() -> None:
    changes, missing = translated(entry(1, "Vrm/StopVm", vrm.VmOrder(vm="i-00000105")))
    assert (changes, missing) == ([], ["StopVm at 10.0 s: i-00000105 is not in the log"])


def test_applied_recommendations_become_their_moves() -> None:
    applied = balancing_pb2.ApplyRecommendationsResponse(
        recommendations=[
            {"action": "migrate", "vm_name": "web-01", "destination": "cna-02"},
            {"action": "power-on", "host": "cna-03"},
            {"action": "power-off", "host": "cna-04"},
        ]
    )
    request = balancing_pb2.ApplyRecommendationsRequest(numbers=[4, 5, 6])
    changes, missing = translated(entry(1, "Balancing/ApplyRecommendations", request, applied))
    assert [str(change) for change in changes] == ["MigrateVm web-01", "PowerHost cna-03"]
    (sentence,) = missing
    assert "cna-04" in sentence


def test_an_import_becomes_a_vm_with_the_same_settings() -> None:
    spec = common_pb2.VmSpec(name="copy", vcpus=3)
    piece = transfers_pb2.TransferPiece(order=transfers_pb2.ImportOrder(name="copy"))
    log = entry(1, "VmTransfers/ImportVm", piece, task(1, "i-00000105", "copy"))
    (change,), missing = translated(log, specs={"copy": spec})
    assert isinstance(change.message, vrm.CreateVmRequest)
    spec.on_guest_fault_given = True  # or the platform would replace these
    spec.given_timers.extend(["boot_s", "shutdown_s", "disk_timeout_s"])
    assert (change.message.spec, missing) == (spec, [])
    changes, (sentence,) = translated(log)
    assert (changes, "copy" in sentence) == ([], True)


def test_acknowledged_alarms_change_nothing() -> None:
    order = alarms_pb2.AlarmsOrder(serials=[3])
    assert translated(entry(1, "Alarms/AcknowledgeAlarms", order)) == ([], [])
