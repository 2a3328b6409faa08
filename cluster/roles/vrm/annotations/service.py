"""Service for annotations."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from cluster.roles.vrm.annotations.store import AnnotationStore
from cluster.rpc.errors import unary
from cluster.rpc.v1 import annotations_pb2 as pb
from cluster.rpc.v1 import annotations_pb2_grpc


class AnnotationsService(annotations_pb2_grpc.AnnotationsServicer):
    """Lists and changes the annotations in ``book``.

    ``resynced`` waits until states are known, and returns whether it had to.
    """

    def __init__(self, book: AnnotationStore, resynced: Callable[[], Awaitable[bool]]) -> None:
        self._book = book
        self._resynced = resynced

    @unary
    async def ListAnnotations(
        self, request: pb.ListAnnotationsRequest
    ) -> pb.ListAnnotationsResponse:
        book = self._book
        found = (
            book.of_object(request.object) if request.object else book.starting_with(request.prefix)
        )
        return pb.ListAnnotationsResponse(annotations=found)

    @unary
    async def SaveAnnotation(self, request: pb.Annotation) -> pb.SaveAnnotationResponse:
        self._book.save(request)
        return pb.SaveAnnotationResponse()

    @unary
    async def WaitForStates(self, request: pb.WaitForStatesRequest) -> pb.WaitForStatesResponse:
        return pb.WaitForStatesResponse(waited=await self._resynced())
