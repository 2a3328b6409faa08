"""Tables of the inventory, of pairs and of sites, as a recorded run has them."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from cluster.api.worlds.simulated_deployment import connect_to
from cluster.rpc.v1 import balancing_pb2, vrm_pb2
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub
from cluster.rpc.v1.common_pb2 import STOP_MODE_FORCE
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.parties import VRM
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.present_parties import PresentParties
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.history import CurrentTables
from cluster.telemetry.state_history.recorder import Recorder
from cluster.telemetry.state_history.sections import inventory
from cluster.tools.console.party_requests import PartyRequests
from fusion.errors import FusionError, Refused
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.sites.paired_sites import GROUP, paired_sites
from tests.support.storage.array_pairs import small_paired
from tests.support.worlds.simulations import world_of


class Console:
    """Recorder and orders of the console, for a simulated world."""

    def __init__(self, world: SimulatedWorld) -> None:
        self._world, self._tables = world, CurrentTables()
        self._vrm, self._parties = PresentVrm(), PresentParties()
        self._recorder = Recorder(self._vrm, world.datacenter, parties=self._parties)
        connection = connect_to(world, world.network("operator"), world.clock, "console")
        self._requests = PartyRequests(connection)

    def wait(self, seconds: int) -> None:
        for _ in range(seconds):
            self._world.run_until(self._world.loop.now_s + 1.0)
            self._vrm.follow(self._world)
            self._parties.follow(self._world)
            self._tables.apply(at_once(self._recorder.take_sample(self._world.loop.now_s)).patch)

    def present(self, table: str) -> dict[str, Any]:
        rows = self._tables.tables.get(table, {}).values()
        return {row["name"]: row for row in rows if row.get("ended") is None}

    def order(self, do: str, **document: Any) -> str:
        document["request"] = f"{do} {document}"

        async def ask() -> str:
            return str((await self._requests.questions[do](document))["detail"])

        return self._world.run(ask())

    def call(self, stub: Any, method: str, request: Any) -> None:
        async def ask() -> None:
            channel = self._world.network("operator").channel(VRM)
            await getattr(stub(channel), method)(request, timeout=2.0)

        self._world.run(ask())


def test_vms_hosts_and_rules_are_followed(monkeypatch: pytest.MonkeyPatch) -> None:
    # As in a large datacenter, where a VM is seldom read without a reason.
    monkeypatch.setattr(inventory, "BATCH", 1)
    monkeypatch.setattr(inventory, "MOST", 2)
    monkeypatch.setattr(inventory, "TURN", 0)
    datacenter = web_datacenter()
    with SimulatedWorld(datacenter, seed=1) as world:
        world.launch()
        console = Console(world)
        console.wait(20)
        vms = console.present("vm_specs")
        sizes = {name: (row["vcpus"], row["memory"]) for name, row in vms.items()}
        specs = [vm.spec for vm in datacenter.vms]
        assert sizes == {spec.name: (spec.vcpus, spec.memory_bytes) for spec in specs}
        (group, _, addresses, security), *_ = vms["web-1"]["cards"]
        assert (group, security) == ("web", ["web"])
        assert addresses[0].startswith("10.0.10.")
        assert [card[0] for card in vms["plain"]["cards"]] == ["default"]
        assert list(console.present("host_specs")) == [host.name for host in datacenter.hosts]
        used = sum(row["used"] for row in console.present("host_memory").values())
        assert used > 0

        name, cluster = specs[0].name, datacenter.clusters[0].name
        rule = balancing_pb2.PlacementRule(
            cluster=cluster, name="apart", kind="keep-apart", strength="should", vms=["*"]
        )
        console.call(PlacementRulesStub, "AddRule", balancing_pb2.AddRuleRequest(rule=rule))
        console.call(
            VrmStub, "StopVm", vrm_pb2.VmOrder(request_id="1", vm=name, mode=STOP_MODE_FORCE)
        )
        console.wait(3)
        console.call(VrmStub, "DeleteVm", vrm_pb2.VmOrder(request_id="2", vm=name))
        console.wait(15)
        assert console.present("vm_specs").keys() == vms.keys() - {name}
        assert console.present("rules")["apart"]["vms"] == ["*"]
        assert sum(row["used"] for row in console.present("host_memory").values()) < used


def test_switchovers_and_a_takeover_are_followed() -> None:
    datacenter = replace(small_paired(), standby_vrm=True, clients=())
    with SimulatedWorld(datacenter, seed=1) as world:
        world.launch()
        console = Console(world)
        console.wait(15)
        for name in (datacenter.arrays[0].name, VRM):
            before = console.present("nodes")[name]
            done = console.order("pair.switch", pair=name, active=before["active"])
            assert done == f"{before['standby']} is now active"
            with pytest.raises(Refused, match="is not the active node"):  # a repetition
                console.order("pair.switch", pair=name, active=before["active"])
            console.wait(8)
            now = console.present("nodes")[name]
            assert (now["active"], now["standby"]) == (before["standby"], before["active"])
            assert now["switchover"]["planned"]

        assert world.vrm_pair is not None
        world.vrm_pair.processes[now["active"]].hang()
        console.wait(1)
        assert [now["active"], "down", None] in console.present("nodes")[VRM]["nodes"]
        console.wait(12)
        after = console.present("nodes")[VRM]
        assert (after["active"], after["standby"]) == (now["standby"], None)
        assert not after["switchover"]["planned"]


def test_a_group_fails_over_from_a_site_without_power() -> None:
    with paired_sites(checked=False) as (paris, _):
        console = Console(world_of(paris))
        console.wait(1)
        before = console.present("site_groups")[GROUP]
        assert (before["state"], before["served_by"]) == ("protected", "paris")
        assert before["copied"] <= paris.now

        paris.fault("site_loss", "paris", duration=600.0)
        console.wait(8)
        site = console.present("sites")["lyon"]
        assert (site["answering"], site["connected"]) == (["lyon"], False)
        with pytest.raises(FusionError, match="paris"):
            console.order("site.fail-over", group=GROUP, site="lyon")
        with pytest.raises(Refused, match="rome is not the other site"):
            console.order("site.fail-over", group=GROUP, site="rome")
        done = console.order("site.fail-over", group=GROUP, site="lyon", force=True)
        assert done == "lyon is now serving shop"
        console.wait(1)
        assert console.present("site_groups")[GROUP]["served_by"] == "lyon"
