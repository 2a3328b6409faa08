"""Guest clusters in a simulated datacenter: faults, the waits of clients, and random trials."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

from cluster.files.datacenter.loader import load
from cluster.roles.gateway.member_calls import AVOID_S
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1 import service_pb2, service_pb2_grpc
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from cluster.simulated.chaos import FaultRunner
from fusion.chaos.faults.distributions import Exponential, LogNormal
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import Recurrence
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.support.worlds.site import Site, site
from tests.support.worlds.trial import STORED_PLAN, Trial, run_trial

VM = {"vcpus": 1, "mhz": 2000, "memory": "256MiB", "boot": "2s", "shutdown": "1s"}


def datacenter_of(**keys: object) -> Datacenter:
    """Return four hosts with the guest cluster ``orders``; ``keys`` replace those of the file."""
    tree = {
        "datacenter": "clustered",
        "hosts": [{"name": "cna-{}", "count": 4, "cores": 8, "mhz": 2600, "memory": "64GiB"}],
        "vms": [{"name": "db-{}", "count": 2, **VM}],
        "guest_clusters": [{"name": "orders", "vms": "db-{}"}],
        "clients": [{"guest_cluster": "orders", "every": "500ms"}],
    }
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "clustered.yaml")
        path.write_text(json.dumps(tree | keys))
        return load(str(path))


def clustered(mode: str = "failover", members: int = 2, **keys: object) -> Datacenter:
    """Return that datacenter with another mode, or more members."""
    return datacenter_of(
        vms=[{"name": "db-{}", "count": members, **VM}],
        guest_clusters=[{"name": "orders", "vms": "db-{}", "mode": mode}],
        **keys,
    )


class Clustered:
    """A site with guest clusters, of which methods are about the first one."""

    def __init__(self, there: Site) -> None:
        self.site, self.world = there, there.world
        self.stub = GuestClustersStub(there.channel)
        self._since_s = 0.0

    def clusters(self) -> list[pb.GuestCluster]:
        listed = self.site.ask(lambda: self.stub.ListGuestClusters(pb.ListGuestClustersRequest()))
        return list(listed.guest_clusters)

    def roles(self) -> dict[str, str]:
        return {member.vm: member.role for member in self.clusters()[0].members}

    def host(self, vm: str) -> str:
        return self.site.vms()[vm].host

    def complete(self) -> bool:
        """Return whether all members of all guest clusters are active or standbys."""
        clusters = self.clusters()
        roles = {member.role for cluster in clusters for member in cluster.members}
        return roles <= {"active", "standby"} and all(c.state == "redundant" for c in clusters)

    def last_writer(self) -> int:
        """Return the number of the VM that answered last, or 0."""
        facts = self.world.gateway.facts if self.world.gateway is not None else None
        return [0, *(one.vm_number for one in (facts.acknowledged() if facts else ()))][-1]

    def measure_from_now(self) -> None:
        self._since_s = self.world.loop.now_s

    def strike(self, kind: FaultKind, lasts_s: float, *targets: str, parameters=None) -> None:
        """Begin a fault now."""
        fault = Fault(kind, self.world.loop.now_s, lasts_s, targets, parameters)
        self.world.spawn(FaultRunner(self.world, (fault,)).run())

    def switch(self, to: str = "", name: str = "orders") -> pb.GuestCluster:
        request = pb.SwitchGuestClusterRequest(name=name, to=to)
        return self.site.ask(lambda: self.stub.SwitchGuestCluster(request))

    def waits(self) -> list[tuple[float, float]]:
        """Return the beginning and end of each client's longest gap since the last measurement."""
        facts, found = self.world.gateway.facts, []
        for attempts in facts.attempts():
            gaps = facts.gaps(attempts, facts.now_s)
            pairs = zip(gaps.from_s.tolist(), gaps.to_s.tolist(), strict=True)
            recent = [gap for gap in pairs if gap[1] > self._since_s]
            found.append(max(recent, key=lambda gap: gap[1] - gap[0]))
        return found

    def waited_s(self) -> float:
        return max(to_s - from_s for from_s, to_s in self.waits())

    def events(self, kind: str) -> list[str]:
        return [event.message for event in self.site.events() if event.kind == kind]

    def lost(self) -> int:
        """Return the acknowledged entries that the volumes lack, as clients find out."""
        channel = self.world.network("operator").channel(GATEWAY, Plane.SERVICE)
        request = service_pb2.ReadClientsRequest(verify=True)
        reply = self.site.ask(lambda: service_pb2_grpc.GatewayStub(channel).ReadClients(request))
        assert all(client.verified and client.answered for client in reply.clients)
        return sum(client.lost for client in reply.clients)

    def check_recovered(self) -> None:
        """Wait for all members, and check that nothing is lost and no invariant is violated."""
        self.site.until(self.complete, "all members")
        assert self.lost() == 0
        assert self.site.finish() == []


@contextmanager
def formed(datacenter: Datacenter, seed: int = 1) -> Iterator[Clustered]:
    """Yield ``datacenter`` once its guest clusters serve, at a phase that depends on ``seed``."""
    with site(datacenter, seed) as there:
        found = Clustered(there)
        there.until(found.complete, "all members")
        there.wait(4.0 + 0.37 * seed % 1.0)
        if datacenter.guest_clusters[0].together and datacenter.clients:
            there.wait(AVOID_S)  # until clients call all members
            while found.last_writer() != 1:  # let the first VM have the turn
                there.wait(0.1)
        found.measure_from_now()
        yield found


#: Orders that disturb members, and leave most of them running.
KINDS = {
    "switch-cluster": 14,
    "migrate": 14,
    "start": 20,
    "force-stop": 2,
    "reboot": 2,
    "force-reboot": 3,
    "pause": 3,
    "resume": 14,
    "hibernate": 3,
    "wake": 14,
}

PLAN = STORED_PLAN.changed(
    {
        FaultKind.HOST_HANG: Recurrence(after=Exponential(80.0), lasts=LogNormal(6.0, 0.6)),
        FaultKind.ARRAY_HANG: Recurrence(after=Exponential(150.0), lasts=LogNormal(3.0, 0.8)),
    }
)


def trial_datacenter(**keys: object) -> Datacenter:
    """Return a guest cluster of each mode, with quick takeovers, on another array than the first
    volumes of their members.
    """
    arrays = [
        {"name": f"san-{k}", "datastores": [{"name": f"ds-{k}", "capacity": "1TiB"}]}
        for k in (1, 2)
    ]
    shared = {"volume": {"size": "1GiB", "datastore": "ds-2"}, "takeover": "1s"}
    tree = {
        "storage": {"arrays": arrays, "standby": keys.pop("standby_arrays", False)},
        "vms": [{"name": "db-{}", "count": 3, **VM}, {"name": "rac-{}", "count": 3, **VM}],
        "guest_clusters": [
            {"name": "orders", "vms": "db-{}", **shared},
            {"name": "billing", "vms": "rac-{}", "mode": "together", **shared},
        ],
        "clients": [
            {"guest_cluster": "orders", "every": "500ms"},
            {"guest_cluster": "billing", "every": "500ms"},
            {"guest_cluster": "billing", "every": "700ms", "name": "second"},
        ],
    }
    return datacenter_of(**tree | keys)


def cluster_trial(seed: int, busy_until_s: float = 60.0, bug=nullcontext, **keys: object) -> Trial:
    """Run a seed of dense faults and orders; ``standby_arrays`` and ``vrm`` add pairs."""
    return run_trial(
        seed,
        trial_datacenter(**keys),
        plan=PLAN,
        gap_s=1.0,
        kinds=KINDS,
        busy_until_s=busy_until_s,
        bug=bug,
    )
