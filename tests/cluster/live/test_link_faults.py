"""A process derives its links from the faults, the datacenter and the state of the run."""

import asyncio
import json
from dataclasses import replace

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.live.actors.actors import ProcessSettings
from cluster.live.network.affected_parties import affected_parties
from cluster.live.run.cabling import Cabling
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.origin import Origin
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.live.timing.clock import LiveClock
from cluster.runtime.network import Plane
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut, LinkFlapping
from fusion.chaos.faults.schedule import Fault
from tests.support.storage.pools import pool_file

MAJORITY = {"services": [{"name": "store", "needs": [{"majority": "on-*"}]}]}
PAIRS = {"vrm": {"standby": True}, "storage": {"standby": True}}
CLOCK = LiveClock.of_wall()


class Settings(ProcessSettings):
    def clock(self):
        return CLOCK


class Process:
    """The links of the process ``name``, in a run of three hosts that exists only as files."""

    def __init__(self, folder, name, top=None, **settings):
        (folder / "dc.yaml").write_text(json.dumps(pool_file(top=top)))
        self.datacenter = datacenter_file.load(str(folder / "dc.yaml"))
        save_datacenter(self.datacenter, folder)
        self.book = FaultRegistry(folder)
        self.name = name
        self._file = folder / "run.json"
        self.record()
        files = str(folder), str(self._file)
        self.faults = Settings(
            "lab", name, "", "", *files, {}, Origin.now(), 1, **settings
        ).faults()

    def record(self, **state):
        RunState("lab", "", myself("test"), "up", **state).save(self._file)

    def add(self, fault, owner=None, **more):
        return self.book.add(WrittenFault("", fault, owner, **more)).name

    def reaches(self, peer, caller=""):
        self.faults.watch.poll()
        return self.faults.links[caller or self.name].link(peer, Plane.STORAGE).healthy


def cut(targets, peers, **more):
    links = LinkCut(peers=tuple(peers.split()), **more)
    return Fault(FaultKind.PARTITION, 0.0, 0.0, tuple(targets.split()), links)


def test_a_recorded_fault_acts_until_it_is_over(tmp_path):
    host, fault = Process(tmp_path, "h1"), cut("h1", "vrm")
    assert host.reaches("vrm")
    lasting = host.add(fault, myself("test"))
    assert not host.reaches("vrm")
    assert host.book.applied_by(lasting) == {"h1"}
    host.book.remove(lasting)
    assert host.reaches("vrm")
    assert host.book.applied_by(lasting) == frozenset()
    orphan = host.add(fault, RecordedProcess(myself("test").pid, "another", "gone"))
    assert orphan != lasting
    host.add(fault, until_s=1e-9)
    host.add(fault, of_management=True)
    assert host.reaches("vrm")


@pytest.mark.parametrize("state", [{"down_hosts": ["h1"]}, {"withdrawn_hosts": {"tank": ["h1"]}}])
def test_a_cut_from_an_absent_host_does_not_cost_the_pool(tmp_path, state):
    host = Process(tmp_path, "h2")
    host.add(cut("h1", "h2"))
    assert not host.reaches("tank")
    host.record(**state)
    assert host.reaches("tank")


def test_the_link_to_a_pair_follows_its_active_node(tmp_path):
    host = Process(tmp_path, "h2", PAIRS)
    host.add(cut("h2", "san-1-b"))
    assert host.reaches("san-1")
    host.record(active_nodes={"san-1": "san-1-b"})
    assert not host.reaches("san-1")


@pytest.mark.parametrize(("name", "has_witness"), [("vrm-1", False), ("vrm-2", True)])
def test_the_name_of_a_pair_counts_only_for_the_calls_of_its_role(tmp_path, name, has_witness):
    node = Process(tmp_path, name, PAIRS, pair="vrm")
    node.add(cut("vrm-1", "arbiter h1"))
    assert node.reaches("arbiter") is has_witness
    assert not node.reaches("h1", caller="vrm")


def test_a_cut_by_cable_is_left_to_the_launcher_and_counts_for_the_pool(tmp_path):
    addresses = {name: f"10.77.0.{name[1]}:1" for name in ("h1", "h2", "h3")}
    host = Process(tmp_path, "h2", cabling=Cabling(addresses, {}, {"10.77.0.1": "port1"}))
    host.add(cut("h2", "h3"))
    assert host.reaches("tank")
    host.add(cut("h1", "h2 h3"))
    assert host.reaches("h1")
    assert not host.reaches("tank")


def test_links_are_derived_again_only_after_a_change(tmp_path):
    host, changes = Process(tmp_path, "h2"), []
    host.faults.of_links.changed.follow(lambda: changes.append(None))
    host.add(cut("h1", "h2"))
    host.faults.watch.poll()
    host.record(notes=["no input"])
    host.faults.watch.poll()
    assert len(changes) == 1
    save_datacenter(host.datacenter, tmp_path)
    host.faults.watch.poll()
    assert len(changes) == 2


@pytest.mark.parametrize("peer", ["h1", "tank"])
def test_named_and_derived_links_flap_without_a_poll(tmp_path, peer):
    async def scenario():
        host = Process(tmp_path, "h2")
        way = host.faults.links["h2"].link(peer, Plane.STORAGE).out
        flapping = LinkFlapping(peers=("h2",), down_s=0.02, up_s=0.02)
        name = host.add(replace(cut("h1", "h2"), kind=FaultKind.FLAPPING, parameters=flapping))
        host.faults.watch.poll()
        async with asyncio.timeout(30):
            for _ in range(2):
                while way.healthy:  # noqa: ASYNC110 - there is no event to wait for
                    await asyncio.sleep(0.001)
                await way.wait_until_open(30.0, lost=False)
        host.book.remove(name)
        assert host.reaches(peer)

    asyncio.run(scenario())


@pytest.mark.parametrize(
    ("top", "plane", "others"),
    [
        (MAJORITY, "service", {"gateway"}),
        (MAJORITY, "storage", {"h3", "vrm"}),
        (MAJORITY, "management", set()),
        (PAIRS, "service", set()),
        (PAIRS, "storage", set()),
    ],
)
def test_pools_and_majorities_add_parties_that_confirm_a_fault(tmp_path, top, plane, others):
    gateway, fault = Process(tmp_path, "gateway", top), cut("h1", "h2", planes=(plane,))
    assert affected_parties(fault, gateway.datacenter) == {"h1", "h2", *others}
    name = gateway.add(fault)
    gateway.faults.watch.poll()
    assert gateway.book.applied_by(name) == others & {"gateway"}
