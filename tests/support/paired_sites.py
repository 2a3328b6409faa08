"""Two simulated datacenters that are each other's site, their operators, and clients of both."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import grpc

from cluster.files.datacenter.loader import load
from cluster.rpc.v1 import alarms_pb2, recoveries_pb2, service_pb2, vrm_pb2
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesStub
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY, VRM
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.support.site import RUNNING, Site

GROUP = "shop"
EVERY_S = 20.0
SHOP = {"db", "web-1", "web-2"}

_VM = {"vcpus": 1, "mhz": 2000, "memory": "2GiB", "shutdown": "1s"}
_SMALL = {
    "datacenter": "paris",
    "second_site": {"name": "lyon"},
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "32GiB"}],
    "storage": {"lease": "6s", "renewal": "2s"},
    "vms": [
        {**_VM, "name": "db", "boot": "4s", "nics": [{"port_group": "db"}]},
        {**_VM, "name": "web-{}", "count": 2, "boot": "2s", "nics": [{"port_group": "web"}]},
    ],
    "clients": [{"vms": ["db", "web-1"], "every": "1s"}],
    "site_groups": [{"name": GROUP, "vms": "db, web-*", "every": "20s", "order": ["db", "web-*"]}],
}


def small_shop(**keys: Any) -> Datacenter:
    """Return a smaller ``two-sites``, with other values for these keys of its file."""
    return load("two-sites", replaced=_SMALL | keys)


class PairedSite(Site):
    """Operator of one site. The ``first`` one checks the invariants of both."""

    def __init__(self, world: SimulatedWorld, first: PairedSite | None = None) -> None:
        if first is None:
            super().__init__(world)
        else:
            self.world, self.found, self._watch = world, first.found, first._watch
            self.channel = world.network("operator").channel(VRM)
            self.vrm = VrmStub(self.channel)
        self.sites = SitesStub(self.channel)
        self._first = world if first is None else first.world

    def call(self, method: Any, request: Any) -> Any:
        """Return the answer of a method of a stub."""

        async def asked() -> Any:
            return await method(request, timeout=10.0)

        return self.world.run(asked())

    def refusal(self, method: Any, request: Any) -> str:
        """Return the sentence with which a request is refused; empty if it is not."""
        try:
            self.call(method, request)
        except grpc.aio.AioRpcError as failure:
            return failure.details()
        return ""

    def groups(self) -> list[pb.SiteGroup]:
        return [*self.call(self.sites.GetSites, pb.GetSitesRequest()).groups]

    def group(self) -> pb.SiteGroup:
        (group,) = self.groups()
        return group

    @property
    def role(self) -> str:
        return self.group().seat.role

    def await_copy(self) -> None:
        """Wait until a copy of a later instant has arrived here."""
        since_s = self.world.loop.now_s

        def arrived() -> bool:
            return any(0 <= e.age_s < self.world.loop.now_s - since_s for e in self.groups())

        self.until(arrived, "a copy")

    def fail_over(self, *, force: bool = False, discard: bool = False) -> vrm_pb2.Task:
        """Have this site serve the group; return the task, which has begun."""
        request = pb.FailOverGroupRequest(group=GROUP, force=force, discard=discard)
        return self.call(self.sites.FailOverGroup, request)

    def test(self, keep_s: float = 0.0) -> vrm_pb2.Task:
        """Begin a test of the recovery."""
        return self.call(self.sites.TestGroup, pb.TestGroupRequest(group=GROUP, keep_s=keep_s))

    def recovery(self) -> recoveries_pb2.Recovery:
        """Return the last recovery."""
        request = recoveries_pb2.ListRecoveriesRequest()
        return self.call(RecoveriesStub(self.channel).ListRecoveries, request).recoveries[-1]

    def running(self) -> set[str]:
        return {name for name, vm in self.vms().items() if vm.state == RUNNING}

    def alarms(self) -> set[str]:
        """Return the names of the active alarms about sites."""
        reply = self.call(AlarmsStub(self.channel).ListAlarms, alarms_pb2.ListAlarmsQuery())
        return {each.name for each in reply.alarms if each.name.startswith("site.")}

    def ledgers(self) -> list[service_pb2.ReadClientsReply.Client]:
        """Return the results of all clients, with what the ledgers of their VMs lack."""
        gateway = GatewayStub(self._first.network("operator").channel(GATEWAY, Plane.SERVICE))
        clients = self.call(
            gateway.ReadClients, service_pb2.ReadClientsRequest(verify=True)
        ).clients
        assert all(client.verified for client in clients)
        return [*clients]

    def strike(self, kind: FaultKind, target: str, lasts_s: float) -> None:
        """Begin a fault at this site."""
        FaultRunner(self.world, ()).add(Fault(kind, self.world.loop.now_s, lasts_s, (target,)))
        self.wait(0.01)


@contextmanager
def paired_sites(
    datacenter: Datacenter | None = None, seed: int = 1, *, checked: bool = True
) -> Iterator[tuple[PairedSite, PairedSite]]:
    """Yield both sites once all groups have copies; in the end, all invariants are ``checked``."""
    datacenter = datacenter or small_shop()
    with SimulatedWorld(datacenter, seed) as world:
        assert world.second_site is not None
        paris = PairedSite(world)
        lyon = PairedSite(world.second_site, paris)
        world.launch()
        paris.settle()
        wanted = len(datacenter.site_groups)
        paris.until(lambda: sum(each.age_s >= 0 for each in paris.groups()) == wanted, "copies")
        yield paris, lyon
        if checked:
            assert paris.finish(settled=True) == []
