"""gRPC service of an array that creates, expands and deletes its datastores."""

from __future__ import annotations

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore
from cluster.rpc.errors import unary
from cluster.rpc.layouts import change_from_message, layout_to_message
from cluster.rpc.v1 import datastores_pb2 as pb
from cluster.rpc.v1.datastores_pb2_grpc import ArrayLayoutsServicer
from cluster.runtime.log import Logger
from fusion.errors import FusionError, Refused
from fusion.spec import ArraySpec
from fusion.storage.growth import ChangeKind, LayoutChange, changed
from fusion.units import format_size

log = Logger(__name__)


class LayoutService(ArrayLayoutsServicer):
    """Changes the ``layout`` of an array. Hosts learn of new room from their next renewal."""

    def __init__(self, layout: ArraySpec, controller: Controller, store: ArrayStore) -> None:
        self.layout = layout
        self._controller = controller
        self._store = store
        self._last = store.layout.last()

    @unary
    async def ChangeLayout(self, request: pb.ChangeLayoutRequest) -> pb.ChangeLayoutReply:
        if self.is_new(request.number):
            self._decide(change_from_message(request), request.number)
        return self._last

    def is_new(self, number: int) -> bool:
        return number > self._last.number

    def _decide(self, change: LayoutChange, number: int) -> None:
        """Carry out a change or refuse it, for good: a late copy of the request changes nothing."""
        layout, refusal = self.layout, ""
        try:
            after = changed(layout, change)
            if change.kind is ChangeKind.DELETE:
                self.check_empty(change.datastore)
            layout = after
        except FusionError as error:
            refusal = str(error)
        reply = pb.ChangeLayoutReply(
            number=number, refusal=refusal, layout=layout_to_message(layout)
        )
        with self._store.transaction():
            self._store.layout.write(reply)
        self.layout, self._last = layout, reply
        self._controller.volumes.lay_out(layout.datastores)
        text = "change of a datastore refused" if refusal else "datastore changed"
        log.info(text, kind=change.kind.value, datastore=change.datastore, reason=refusal)

    def check_empty(self, name: str) -> None:
        """Raise ``Refused`` if a datastore has anything but ballast and the data of ``used``."""
        datastore = self._controller.volumes.datastore(name)
        images = next(each for each in self._controller.kept() if each.name == name)
        used_bytes = datastore.allocated_bytes - datastore.ballast_bytes - datastore.other_bytes
        if datastore.volumes or images.memory_images or used_bytes:
            raise Refused(
                f"datastore {name} is not empty: volumes ({datastore.volumes}), memory images "
                f"({images.memory_images}) and other files use {format_size(used_bytes)}"
            )
