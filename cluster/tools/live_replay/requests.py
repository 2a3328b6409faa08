"""Requests of a live datacenter in the form in which another VRM understands them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from google.protobuf.message import Message

from cluster.roles.vrm.request_log.log import AcceptedRequest
from cluster.rpc.methods import method_of
from cluster.rpc.v1 import balancing_pb2, common_pb2, transfers_pb2, vrm_pb2
from cluster.simulated.runs.changes import SentRequest
from fusion.base.volume_id import VolumeId
from fusion.settings.guest_defaults import TIMERS
from fusion.vms.states import vm_number

_MIGRATE, _POWER = "/fusion.v1.Vrm/MigrateVm", "/fusion.v1.Vrm/PowerHost"
_CREATE, _CANCEL = "/fusion.v1.Vrm/CreateVm", "/fusion.v1.Vrm/CancelTask"
_APPLY, _IMPORT = "/fusion.v1.Balancing/ApplyRecommendations", "/fusion.v1.VmTransfers/ImportVm"
_RESERVE = "/fusion.v1.Reservations/ChangeReservation"

#: Requests about texts and numbers that only the live datacenter has; they change no VM.
_WITHOUT_EFFECT = frozenset(
    {
        "/fusion.v1.Alarms/AcknowledgeAlarms",
        "/fusion.v1.Alarms/ClearAlarms",
        "/fusion.v1.Annotations/SaveAnnotation",
    }
)


class _Unknown(Exception):
    """A request is about something that the simulated world does not have."""


class Translation:
    """Translates requests in the order of their arrival.

    Identities of VMs, volumes and tasks that the datacenter file does not have are others in a
    repetition. So VMs and volumes get their names, and tasks the ids of their requests.
    """

    def __init__(
        self,
        planned_vms: int,
        names: Mapping[str, str],
        specs: Mapping[str, common_pb2.VmSpec],
    ) -> None:
        """``names`` are those of the VMs at the end, by identity, and ``specs`` theirs by name."""
        self._planned_vms = planned_vms
        self._specs = specs
        self._names = dict(names)
        self._request_of: dict[str, str] = {}  # by task
        #: Sentences on requests that cannot be repeated.
        self.missing: list[str] = []

    def changes(self, log: Iterable[AcceptedRequest]) -> list[SentRequest]:
        """Return ``log`` as changes of a simulated run."""
        return [change for entry in log for change in self._translated(entry)]

    def failed(self, statuses: Mapping[int, str]) -> frozenset[str]:
        """Return the ids of the requests whose tasks failed, by the ``statuses`` of tasks."""
        failed = {f"t-{number:06d}" for number, status in statuses.items() if status == "failed"}
        return frozenset(id_ for task, id_ in self._request_of.items() if task in failed)

    def _translated(self, entry: AcceptedRequest) -> Iterator[SentRequest]:
        if entry.method in _WITHOUT_EFFECT:
            return
        task = vrm_pb2.Task()
        if entry.method not in (_APPLY, _RESERVE):  # their answers are no tasks
            task.ParseFromString(entry.answer)
        if task.entity:
            self._names[task.entity] = task.entity_name
        try:
            for number, (method, message) in enumerate(self._requests(entry, task)):
                self._rename(message)
                if "request_id" in message.DESCRIPTOR.fields_by_name and method != _CANCEL:
                    message.request_id = message.request_id or f"live-{entry.number}-{number}"
                    self._request_of[task.id] = message.request_id
                yield SentRequest(entry.at_s, method, message)
        except _Unknown as why:
            name = entry.method.rpartition("/")[2]
            self.missing.append(f"{name} at {entry.at_s:.1f} s: {why}")

    def _requests(self, entry: AcceptedRequest, task: vrm_pb2.Task) -> Iterator[tuple[str, Any]]:
        """Yield the methods and messages that have the effect of ``entry``."""
        match entry.method:
            case "/fusion.v1.Vrm/CancelTask":
                request = vrm_pb2.CancelTaskRequest.FromString(entry.message)
                started_by = request.request_id or self._request_of.get(request.id, "")
                if not started_by:
                    raise _Unknown(
                        f"no logged request started the {task.kind} of {task.entity_name}"
                    )
                yield _CANCEL, vrm_pb2.CancelTaskRequest(request_id=started_by)
            case "/fusion.v1.Balancing/ApplyRecommendations":
                answer = balancing_pb2.ApplyRecommendationsResponse.FromString(entry.answer)
                for each in answer.recommendations:
                    yield _applied(each)
            case "/fusion.v1.VmTransfers/ImportVm":
                spec = self._specs.get(task.entity_name)
                if spec is None:
                    raise _Unknown(f"{task.entity_name} was imported, and no longer exists")
                if transfers_pb2.TransferPiece.FromString(entry.message).order.vm.memory:
                    raise _Unknown(f"{task.entity_name} was imported with its memory")
                creation = vrm_pb2.CreateVmRequest(spec=spec)
                creation.spec.on_guest_fault_given = True
                creation.spec.given_timers.extend(TIMERS)
                yield _CREATE, creation
            case _:
                yield entry.method, method_of(entry.method).request.FromString(entry.message)

    def _rename(self, message: Message) -> None:
        """Replace identities in ``message`` and its parts. Raises ``_Unknown`` for unknown ones."""
        for field, value in message.ListFields():
            if field.message_type is not None:
                repeated = not isinstance(value, Message)
                for part in value if repeated else (value,):
                    if isinstance(part, Message):
                        self._rename(part)
            elif isinstance(value, str):
                setattr(message, field.name, self._name(value))
            elif field.type == field.TYPE_STRING:
                value[:] = [self._name(each) for each in value]

    def _name(self, text: str) -> str:
        if text in self._names:
            return self._names[text]
        volume = VolumeId.parse(text)
        if (_number(text) if volume is None else volume.number) > self._planned_vms:
            raise _Unknown(f"{text} is not in the log")
        return text


def _number(identity: str) -> int:
    """Return the number of a VM, 0 for any other text."""
    try:
        return vm_number(identity)
    except ValueError:
        return 0


def _applied(recommendation: balancing_pb2.Recommendation) -> tuple[str, Message]:
    """Return the request that has the effect of a recommendation."""
    if recommendation.action == "migrate":
        order = vrm_pb2.MigrateVmOrder(vm=recommendation.vm_name, host=recommendation.destination)
        return _MIGRATE, order
    if recommendation.action == "power-on":
        action = vrm_pb2.POWER_ACTION_ON
        return _POWER, vrm_pb2.PowerHostOrder(host=recommendation.host, action=action)
    raise _Unknown(f"{recommendation.host} was powered off on a DPM recommendation")
