"""Client of the gateway that keeps a copy of its history of services."""

from __future__ import annotations

import grpc

from cluster.rpc.service_states import changes_from_message
from cluster.rpc.v1.services_pb2 import ReadServiceHistoryRequest
from cluster.rpc.v1.services_pb2_grpc import ServiceMeasurementsStub
from fusion.availability.services.history import ServiceHistory


class HistoryReader:
    """Reads only the changes since its last reading."""

    def __init__(self, gateway: grpc.aio.Channel) -> None:
        self._stub = ServiceMeasurementsStub(gateway)
        self.history = ServiceHistory()
        #: Whether the gateway has answered the last call.
        self.was_answered = False
        #: Hosts of silent VMs, when those were named last.
        self.hosts: dict[str, str] = {}
        #: Checksums of the services that the gateway measures, and the delay of its results.
        self.checksums: dict[str, int] = {}
        self.delay_s = 0.0

    async def read(self, time_limit_s: float) -> list[str]:
        """Return the services that changed. Without a measurement, their states become unknown."""
        request = ReadServiceHistoryRequest(from_s=self.history.settled_s)
        try:
            reply = await self._stub.ReadServiceHistory(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError:
            self.was_answered = False
            return self.history.interrupt()
        self.was_answered, self.delay_s = True, reply.delay_s
        self.hosts.update(reply.hosts)
        self.checksums.update(reply.checksums)
        if not reply.HasField("history"):
            return self.history.interrupt()
        return self.history.add(changes_from_message(reply.history))
