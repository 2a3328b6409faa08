"""The type of a reason across a real gRPC connection."""

import asyncio

import grpc
import pytest

from cluster.rpc.errors import error_of, unary
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from fusion.base.reasons import LackOfRoom, caused_by, is_lack_of_room
from fusion.errors import DatastoreFull, Refused


async def received(error):
    class Refusing(vrm_pb2_grpc.VrmServicer):
        @unary
        async def ListTasks(self, request):
            raise error

    server = grpc.aio.server()
    vrm_pb2_grpc.add_VrmServicer_to_server(Refusing(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    try:
        direct = [("grpc.enable_http_proxy", 0)]
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}", direct) as channel:
            with pytest.raises(grpc.aio.AioRpcError) as failure:
                await vrm_pb2_grpc.VrmStub(channel).ListTasks(vrm_pb2.ListTasksQuery())
    finally:
        await server.stop(None)
    return error_of(failure.value)


@pytest.mark.parametrize(
    ("error", "lacks_room"),
    [
        (Refused(caused_by("it stays", "pinned", LackOfRoom("too small"))), True),
        (DatastoreFull("too small"), True),
        (Refused(caused_by("lack of room", "no room")), False),
    ],
)
def test_the_type_arrives_whatever_the_words_are(error, lacks_room):
    found = asyncio.run(received(error))
    assert str(found).endswith(str(error))
    assert is_lack_of_room(found) == lacks_room
