"""Operator of a distributed switch in a simulated datacenter, with clients of its VMs."""

from __future__ import annotations

from typing import Any

import grpc

from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.vms.guest.client_log import Outcome
from tests.support.site import Site


class Networks:
    """The distributed switch of ``place``, with clients of its VMs and an operator."""

    def __init__(self, place: Site) -> None:
        self.place = place
        self.stub = NetworksStub(place.channel)

    def ask(self, method: str, request: Any) -> Any:
        async def asked() -> Any:
            return await getattr(self.stub, method)(request)

        return self.place.world.run(asked())

    async def attempt(self, method: str, request: Any) -> bool:
        """Send a request; return whether it was answered."""
        try:
            await getattr(self.stub, method)(request, timeout=2.0)
        except grpc.aio.AioRpcError:
            return False
        return True

    def set_port(self, name: str, *, up: bool) -> None:
        self.ask("SetPort", pb.SetPortRequest(name=name, down=not up))

    def set_rules(self, *rules: pb.SecurityRule) -> None:
        group = pb.SecurityGroup(name="web", rules=rules)
        self.ask("PutSecurityGroup", pb.PutSecurityGroupRequest(security_group=group, replace=True))

    def ports(self) -> dict[str, pb.PortStatus]:
        found = self.ask("ListPorts", pb.ListPortsRequest()).ports
        return {status.port.name: status for status in found}

    def reached(self, vm: str) -> bool:
        """Return whether the client of ``vm`` gets answers in the next three seconds."""
        facts = self.place.world.gateway.facts
        row = next(k for k, client in enumerate(facts.clients) if client.vm == vm)

        def count() -> int:
            return int((facts.attempts()[row]["outcome"] == Outcome.ANSWERED).sum())

        self.place.wait(1.0)  # answers under way
        before = count()
        self.place.wait(3.0)
        return count() > before

    def host_of(self, vm: str) -> str:
        return self.place.vms()[vm].host

    def migrate(self, vm: str, host: str) -> None:
        order = vrm_pb2.MigrateVmOrder(vm=vm, host=host)
        self.place.order(lambda: self.place.vrm.MigrateVm(order))
