"""Random clones and templates by operators."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub, TemplatesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.vms.clones import clone_names

#: Most clones of one order.
MOST = 3

#: Share of the orders that the operator cancels at once.
CANCELLED = 0.15

#: Number of names for templates.
TEMPLATES = 2


class CloneOrders:
    """Clones VMs and their snapshots, and creates, updates, deploys and deletes templates."""

    KINDS: ClassVar[Mapping[str, int]] = {
        "clone": 4,
        "linked-clone": 8,
        "clone-snapshot": 5,
        "template": 3,
        "update-template": 5,
        "deploy": 6,
        "drop-template": 2,
    }

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        channel = self._network.channel(VRM)
        templates, template = TemplatesStub(channel), f"t{int(action.weight * TEMPLATES)}"
        request_id = action.request_id
        match action.kind:
            case "template" | "update-template":
                order = pb.TemplateOrder(request_id=request_id, template=template, vm=vm)
                created = action.kind == "template"
                method = templates.CreateTemplate if created else templates.UpdateTemplate
                await method(order, timeout=limit_s)
                return ()
            case "drop-template":
                deletion = pb.DeleteTemplateRequest(request_id=request_id, template=template)
                await templates.DeleteTemplate(deletion, timeout=limit_s)
                return ()
        clones = _clones(action)
        if action.kind == "deploy":
            deployment = pb.DeployTemplateRequest(
                request_id=request_id, template=template, clones=clones
            )
            task = await templates.DeployTemplate(deployment, timeout=limit_s)
        else:
            of_snapshot = action.kind == "clone-snapshot"
            request = pb.CloneVmRequest(
                request_id=request_id,
                vm=vm,
                snapshot=f"s{int(action.weight * 3)}" if of_snapshot else "",
                clones=clones,
            )
            task = await ClonesStub(channel).CloneVm(request, timeout=limit_s)
        if action.pick < CANCELLED:
            cancellation = vrm_pb2.CancelTaskRequest(id=task.id)
            await VrmStub(channel).CancelTask(cancellation, timeout=limit_s)
        return clone_names(clones.name, clones.count)


def _clones(action: OperatorAction) -> pb.CloneSettings:
    return pb.CloneSettings(
        name=f"clone-{action.request_id.removeprefix('operator-')}",
        count=1 + int(action.amount * MOST),
        linked=action.kind == "linked-clone" or action.weight < 0.7,
        start=action.amount < 0.3,  # hosts also need room for failures
    )
