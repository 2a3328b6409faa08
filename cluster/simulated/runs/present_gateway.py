"""Channel to the gateway of a simulated world, for readers that must leave no trace in a run."""

from __future__ import annotations

import grpc

from cluster.roles.gateway.service import attempts_answer
from cluster.rpc.v1 import service_pb2, services_pb2
from cluster.simulated.network.direct import DirectChannel, failure
from cluster.simulated.network.serving import Handlers
from cluster.simulated.world.world import SimulatedWorld


class PresentGateway(DirectChannel):
    """Channel to the log of the clients, and to the history of services."""

    def __init__(self) -> None:
        super().__init__(
            Handlers(),
            {
                "/fusion.v1.Gateway/ReadAttempts": self._attempts,
                "/fusion.v1.ServiceMeasurements/ReadServiceHistory": self._services,
            },
        )
        self.world: SimulatedWorld | None = None

    def _attempts(self, request: service_pb2.ReadAttemptsRequest) -> service_pb2.ReadAttemptsReply:
        gateway = self.world.gateway if self.world is not None else None
        if gateway is None or gateway.facts is None:
            raise failure(grpc.StatusCode.UNAVAILABLE, "the gateway is not running")
        return attempts_answer(gateway.facts, request)

    def _services(
        self, request: services_pb2.ReadServiceHistoryRequest
    ) -> services_pb2.ReadServiceHistoryResponse:
        assert self.world is not None
        gateway, process = self.world.living_gateway, self.world.gateway_process
        if not (gateway and gateway.measurement and process) or process.party.frozen:
            raise failure(grpc.StatusCode.UNAVAILABLE, "the gateway is not responding")
        return gateway.measurement.read_history(request)
