"""A simulated datacenter whose VMs start on one host, with a client for balancing."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc
from fusion.settings.balancing import Automation, BalancingSettings, Rule
from fusion.spec import ClusterSpec, Datacenter
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import Site, site

INTERVAL_S = 30.0
CROWDED = "cna-01"


def crowded(
    automation: Automation = Automation.AUTOMATIC,
    *,
    hosts: int = 4,
    vms: int = 12,
    rules: Sequence[Rule] = (),
    **settings: object,
) -> Datacenter:
    """Return hosts of which the first has all VMs, each with a load of 1 GHz."""
    balancing = replace(
        BalancingSettings(automation, interval_s=INTERVAL_S),
        **settings,  # type: ignore[arg-type]
    )
    cluster = ClusterSpec("production", balancing=balancing, rules=tuple(rules))
    specs = [disk_vm(f"web-{k:02d}", gib=1) for k in range(1, vms + 1)]
    facts = stored(specs, hosts=hosts, cluster=cluster)
    return replace(facts, vms=tuple(replace(vm, initial_host=CROWDED) for vm in facts.vms))


class Balanced:
    """A site, and requests about the balance of its cluster."""

    def __init__(self, place: Site) -> None:
        self.place = place
        self.stub = balancing_pb2_grpc.BalancingStub(place.channel)

    def ask[Answer](self, question: Callable[[], Awaitable[Answer]]) -> Answer:
        async def asked() -> Answer:
            return await question()

        return self.place.world.run(asked())

    def state(self) -> pb.ClusterBalancing:
        (cluster,) = self.ask(lambda: self.stub.GetBalancing(pb.GetBalancingRequest())).clusters
        return cluster

    def recommendations(self, *, open_only: bool = False) -> list[pb.Recommendation]:
        request = pb.ListRecommendationsRequest(open=open_only)
        return list(self.ask(lambda: self.stub.ListRecommendations(request)).recommendations)

    def run(self) -> list[pb.Recommendation]:
        answer = self.ask(lambda: self.stub.RunBalancing(pb.RunBalancingRequest()))
        return list(answer.recommendations)

    def apply(self, *numbers: int) -> list[pb.Recommendation]:
        request = pb.ApplyRecommendationsRequest(numbers=numbers, all=not numbers)
        return list(self.ask(lambda: self.stub.ApplyRecommendations(request)).recommendations)

    def hosts(self) -> dict[str, str]:
        """Return the host of each VM."""
        return {name: vm.host for name, vm in self.place.vms().items()}

    def settled(self) -> bool:
        """Return whether no recommendation is being carried out."""
        return all(each.state != "applied" for each in self.recommendations())


@contextmanager
def balanced(datacenter: Datacenter, seed: int = 1) -> Iterator[Balanced]:
    """Yield ``datacenter`` once all its VMs run."""
    with site(datacenter, seed) as place:
        yield Balanced(place)
