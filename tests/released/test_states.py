"""States that released versions have saved still run."""

from __future__ import annotations

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.roles.resume.catalog import STEPS
from cluster.rpc.enumerations import HOST_STATE_OF, VM_STATE_OF
from cluster.rpc.v1 import snapshots_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.runtime.stores import opening
from cluster.simulated.world.saved_states import WorldState
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.storage.pool_spec import SavedCopies
from tests.released.interfaces import DATA
from tests.released.manual import ROOT
from tests.released.states import STATES, STORES, stored_messages, stores
from tests.support.storage.pools import losses
from tests.support.worlds.resume_trial import complaints, resumed, verified_clients

DESIGN = DATA / "state-of-a-design"


def test_released_steps_and_stored_fields_are_unchanged() -> None:
    released, present = STORES.read_text(encoding="utf-8").splitlines(), set(stores())
    assert released
    assert [line for line in released if line not in present] == []


def test_all_messages_that_are_read_from_stores_count_as_stored() -> None:
    files = [
        file for role in ("vrm", "storage") for file in ROOT.glob(f"cluster/roles/{role}/**/*.py")
    ]
    text = "".join(file.read_text(encoding="utf-8") for file in files)
    read = set(re.findall(r"\b([A-Z]\w+)\.FromString\(", text))
    assert read - set(stored_messages()) == {"StoredCopy"}  # a part of StoredGroup


@pytest.mark.parametrize("kind", STEPS)
def test_each_earlier_schema_migrates_to_that_of_a_new_store(kind: str) -> None:
    def schema_after(*versions: int) -> list[str]:
        disk = SimulatedStores(MemoryDisk())
        for version in versions:
            with opening(disk, kind, STEPS[kind][:version], title=kind) as store, closing(store):
                statements = list(store.iterdump())
        return statements

    last = len(STEPS[kind])
    assert all(schema_after(version, last) == schema_after(last) for version in range(1, last + 1))


@pytest.mark.parametrize("folder", sorted(STATES.iterdir()), ids=lambda folder: folder.name)
def test_a_saved_state_runs(folder: Path) -> None:
    with resumed(WorldState.read(folder)) as there:
        vms = {name: VM_STATE_OF[vm.state] for name, vm in there.vms().items()}
        resting = {"stopped": "stopped", "paused": "paused", "asleep": "hibernated"}
        assert vms == dict.fromkeys(vms, "running") | resting
        assert {"mine", "plain", "safe"} <= vms.keys()
        hosts = [HOST_STATE_OF[state] for state in there.host_states().values()]
        assert hosts == [*["normal"] * 3, "maintenance", "powered-off"]
        clients = verified_clients(there)
        assert all(client.answered and client.verified and not client.lost for client in clients)
        there.order(lambda: there.vrm.WakeVm(vrm_pb2.VmOrder(vm="asleep")))
        there.order(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(vm="web-1")))
        snapshot = snapshots_pb2.SnapshotOrder(vm="web-1", name="first")
        there.order(lambda: VmSnapshotsStub(there.channel).RestoreSnapshot(snapshot))
        assert (complaints(there), there.finish(settled=True)) == ([], [])


def test_stores_from_before_the_first_saved_state_are_resumed() -> None:
    """Runs of those versions have no record of resumes, and two stores without a version."""
    state = WorldState.read(STATES / "0.2.0-6e26b4d7")  # the first one
    undone = {
        "vrm": "ALTER TABLE vms DROP COLUMN paused; DROP TABLE resumed_vms; "
        "DROP TABLE resume_events; PRAGMA user_version = 32",
        "power": "PRAGMA user_version = 0",
        "arbiter": "PRAGMA user_version = 0",
    }
    images = dict(state.images)
    for name, script in undone.items():
        with closing(sqlite3.connect(":memory:")) as store:
            store.deserialize(images[name])
            store.executescript(script)
            images[name] = store.serialize()
    with resumed(WorldState(state.datacenter, state.moment, images)) as there:
        assert VM_STATE_OF[there.vms()["mine"].state] == "running"
        assert (complaints(there), there.found) == ([], [])


def copies_in_pools(dc: Datacenter) -> dict[str, tuple[SavedCopies, ...]]:
    keepers = dc._simulation.world.storage.living_pools()
    return {name: pool.state().copies for each in keepers for name, pool in each.pools.items()}


def test_pools_of_a_saved_state_take_new_volumes_and_are_saved_again(tmp_path: Path) -> None:
    """Version 0.3.0 saved a vSAN and a Ceph pool, each with three VMs and one dead host. Its stores
    have no table for changes of volumes.
    """
    with Datacenter.simulate(DATA / "state-with-pools") as dc:
        for pool in ("vsan", "ceph"):
            dc.volumes.create(f"new-on-{pool}", "1GiB", datastore=pool)
        dc.run(5)
        copies = copies_in_pools(dc)
        dc.save_state(tmp_path / "again")
    for pool in ("vsan", "ceph"):
        with closing(sqlite3.connect(":memory:")) as store:
            store.deserialize(WorldState.read(tmp_path / "again").images[pool])
            assert store.execute("SELECT COUNT(*) FROM pool_changes").fetchone() == (1,)
    with Datacenter.simulate(tmp_path / "again") as dc:
        dc.run(5)
        assert copies_in_pools(dc) == copies
        assert [each["volumes"] for each in dc.datastores.to_dicts()] == [4, 4]
        assert [vm.state for vm in dc.vms] == ["running"] * 6
        assert set(losses(dc).values()) == {0}


def test_a_state_after_a_power_cut_keeps_its_keys_its_copies_and_a_given_up_start() -> None:
    """Version 0.5.0 saved ``cold-start.yaml`` three minutes after a power cut."""
    with pytest.warns(RuntimeWarning, match="services not responding: shop"):
        dc = Datacenter.simulate(DATA / "state-after-a-power-cut")
    with dc:
        dc.run(30)
        states = {vm.name: vm.state for vm in dc.vms}
        assert states == {"early": "stopped"} | dict.fromkeys(("late", "app", "erp"), "running")
        assert dc.vms["early"].show().given_up_for == "nas"
        assert dc.vms["late"].show().autostart_delay_s == 30
        app = dc.vms["app"].show()
        assert (app.boot_needs, app.boot_needs_timeout_s) == (["late"], 300)
        causes = [phase.cause for phase in dc.services["shop"].account().phases]
        assert (causes[0], causes[-1]) == ("site-down", "start-timeout")

        dc.vms["early"].start()
        dc.fault("host_crash", "h1")
        dc.run("2m")
        assert (dc.vms["erp"].state, dc.vms["erp"].host) == ("running", "h2")
        assert (dc.vms["app"].state, dc.vms["app"].host) == ("running", "h2")
        dc.check()


def test_a_state_of_a_design_keeps_its_keys() -> None:
    """Version 0.6.0 saved ``datacenters/design.yaml`` after the hosts of db and erp had crashed."""
    saved = WorldState.read(DESIGN).datacenter
    (cluster,) = saved.clusters
    assert cluster.admission.counts_reservations
    assert saved.move_bytes_s == 100 << 20
    assumed = {(each.kind, each.name) for each in saved.unknowns}
    assert {("capacity", "shared"), ("measured_dom0", "h1")} <= assumed

    assert [vm.spec.name for vm in saved.vms if vm.spec.container] == ["build"]

    with Datacenter.simulate(DESIGN) as dc:
        assert [vm.name for vm in dc.vms if vm.container] == ["build"]
        dc.run(30)
        dc.hosts["h3"].reboot(shut_down=True)  # the shutdown policy brings its VM back
        dc.run("2m")
        assert (dc.vms["build"].state, dc.vms["build"].host) == ("running", "h3")
        dc.check()


def test_a_state_of_a_design_keeps_a_takeover_and_a_restart_from_a_copy() -> None:
    with resumed(WorldState.read(DESIGN)) as there:

        async def list_failovers() -> vrm_pb2.ListFailoversAnswer:
            return await there.vrm.ListFailovers(vrm_pb2.ListFailoversQuery(takeovers_after=0))

        listed = there.world.run(list_failovers())
    assert [(each.vm_name, each.to_host) for each in listed.takeovers] == [("db", "h4")]
    assert [(each.vm_name, each.copy_every_s) for each in listed.failovers] == [("erp", 60)]


def test_a_state_with_typical_values_keeps_its_keys_and_changes() -> None:
    """Version 0.7.0 saved ``datacenters/typical.yaml`` after web had changed cluster and VLAN."""
    folder = DATA / "state-with-typical-values"
    saved = WorldState.read(folder).datacenter
    assert [cluster.autostart_gap_s for cluster in saved.clusters] == [20, 0]
    assert [cluster.migration.stream_bps for cluster in saved.clusters] == [15e9, 0]
    assert (saved.arrays[0].racks, saved.arrays[0].takeover_s) == (("r1", "r2"), 10)
    assert dict(saved.pools["tank"].controllers) == {f"b{n}": f"store-{n}" for n in (1, 2, 3)}

    with Datacenter.simulate(folder) as dc:
        assert [vm.name for vm in dc.vms if vm.container] == ["build"]
        web = dc.vms["web"]
        assert (web.cluster, web.host, dc.net.ports["web"].state) == ("new", "b1", "wrong-vlan")
        dc.net.port_groups["web"].set(vlan=10)
        dc.run(5)
        assert dc.net.ports["web"].state == "up"
        dc.check()
