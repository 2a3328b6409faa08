"""Data loss of VMs that do not answer at the end of an experiment."""

import pytest

from cluster.roles.gateway import disk_reader
from cluster.roles.storage.controller import Controller
from cluster.tools.chaos.observation.observer import Observer
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.base.volume_id import VolumeId
from fusion.chaos.experiment.evidence import NO_CONTROL
from tests.support.experiments.every_order import experiment_in

VM = {"name": "db", "vcpus": 1, "memory": "1GiB", "boot": "1s", "shutdown": "1s", "ha": False}
DB = VM | {"initial_host": "h2"}
CLIENT = {"vms": "all", "every": "500ms"}
FILE = {
    "datacenter": "lab",
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB"}],
    "vms": [DB],
    "clients": [CLIENT],
}

ON_GOLD = {"vms": [DB | {"volumes": [{"size": "1GiB", "datastore": "gold"}]}]}
ARRAYS = [
    {"name": "san-1", "datastores": [{"name": "gold", "capacity": "1TiB"}]},
    {"name": "san-2", "datastores": [{"name": "silver", "capacity": "1TiB"}]},
]
TWO_ARRAYS = ON_GOLD | {"storage": {"arrays": ARRAYS}}
PAIR = {"storage": {"standby": True}}
POOL = ON_GOLD | {
    "storage": {"pools": [{"name": "gold", "like": "ceph", "hosts": "h*", "disks": "1TiB"}]}
}
LOCAL = ON_GOLD | {"storage": {"local": [{"name": "gold", "hosts": "h*", "capacity": "1TiB"}]}}
SECOND_VOLUME = {
    "vms": [DB | {"volumes": [{"size": "1GiB"}, {"size": "1GiB"}]}],
    "clients": [CLIENT | {"volume": 1}],
}
GUEST_CLUSTER = {
    "vms": [VM | {"name": "db-{}", "count": 2}],
    "guest_clusters": [{"name": "orders", "vms": "db-*", "volume": {"size": "1GiB"}}],
    "clients": [{"guest_cluster": "orders", "every": "500ms"}],
}
SITES = {
    "second_site": {"name": "lyon"},
    "site_groups": [{"name": "shop", "vms": "db", "every": "1m"}],
}
RAM = {"clients": [CLIENT | {"durability": "ram", "every": "100ms"}]}


def fault(kind, targets=None, at=3):
    return {"kind": kind, "at": at} | ({"targets": targets} if targets else {})


def order(command, at=3):
    return {"do": command, "at": at}


CRASH = fault("host_crash", "h2")
STOP = order("vm stop db")

#: Keys of the datacenter, faults and orders, and the entries that are lost.
CASES = {
    "dead host": ({}, [CRASH], "none"),
    "hung host": ({}, [fault("host_hang", "h2")], "none"),
    "stopped": ({}, [STOP], "none"),
    "paused": ({}, [order("vm pause db")], "none"),
    "hibernated": ({}, [order("vm hibernate db")], "none"),
    "frozen": ({}, [fault("partition", "h2") | {"planes": "storage"}], "none"),
    "deleted": ({}, [STOP, order("vm delete db", 9)], "all"),
    "restored": (
        {},
        [order("vm snapshot create db s", 1), STOP, order("vm snapshot restore db s", 9)],
        "none",
    ),
    "overwritten": ({"clients": [CLIENT | {"overwrites": True}]}, [CRASH], "none"),
    "no VRM": ({}, [CRASH, fault("vrm_hang")], "none"),
    "new gateway": ({}, [CRASH, fault("gateway_crash", at=9) | {"lasts": 2}], "none"),
    "dead array": ({}, [CRASH, fault("array_crash", "san-1")], "unknown"),
    "array cut off": ({}, [CRASH, fault("partition", "san-1")], "none"),
    "other array dead": (TWO_ARRAYS, [CRASH, fault("array_crash", "san-2")], "none"),
    "own array dead": (TWO_ARRAYS, [CRASH, fault("array_crash", "san-1")], "unknown"),
    "moved": (
        TWO_ARRAYS,
        [STOP, order("datastore evacuate gold", 8), fault("array_crash", "san-1", 23)],
        "none",
    ),
    "detached": (SECOND_VOLUME, [STOP, order(f"volume detach {VolumeId(1, 1)} db", 9)], "none"),
    "pair takes over": (PAIR, [CRASH, fault("array_node_crash", "san-1-a", 24)], "none"),
    "stalled pool": (POOL, [CRASH], "none"),
    "blocked pool": (POOL, [fault("host_crash", ["h1", "h2"])], "unknown"),
    "destroyed pool": (POOL, [fault("disk_loss", "h*")], "all"),
    "local, stopped": (LOCAL, [STOP], "none"),
    "local, dead host": (LOCAL, [CRASH], "unknown"),
    "local, destroyed, no VRM": (LOCAL, [fault("disk_loss", "h2"), fault("vrm_hang", at=9)], "all"),
    "guest cluster": (GUEST_CLUSTER, [order("vm stop db-*", 12)], "none"),
    "lost site": (SITES, [fault("site_loss", "lab")], "unknown"),
    "memory, dead host": (RAM, [CRASH], "some"),
    "memory, dead host, no VRM": (RAM, [CRASH, fault("vrm_hang")], "unknown"),
    "memory, running": (RAM, [fault("host_crash", "h1")], "none"),
    "memory, paused": (RAM, [order("vm pause db")], "unknown"),
    "memory, hibernated": (RAM, [order("vm hibernate db")], "unknown"),
}


def carried_out(folder, keys, steps):
    loaded = experiment_in(
        folder,
        FILE | keys,
        settle=6,
        duration=25,
        faults=[step for step in steps if "kind" in step],
        orders=[step for step in steps if "kind" not in step],
        expectations=["lost_entries == 0"],
    )
    return carry_out(loaded, control=NO_CONTROL)


@pytest.mark.parametrize("case", CASES)
def test_entries_are_kept_lost_or_unknown(tmp_path, case):
    keys, steps, expected = CASES[case]
    run = carried_out(tmp_path, keys, steps).run
    assert [each.problem for each in run.orders if each.problem] == []
    [client] = run.clients
    lost, reach_s = run.outcomes.get("lost_entries"), run.outcomes.get("rpo_s")
    if expected == "unknown":
        assert (lost, reach_s) == (None, None)
    elif expected == "none":
        assert (lost, reach_s) == (0, 0)
    else:
        assert reach_s > 0
        assert lost > (client.answered if expected == "all" else 0)
    assert run.outcomes.get("lost_durable_entries") == (lost if client.durable else None)


def test_a_vm_that_still_boots_at_the_second_site_has_lost_what_its_copy_lacks(tmp_path):
    steps = [fault("site_loss", "lab"), {"fail_over": "shop", "at": 4}]
    run = carried_out(tmp_path, SITES | {"vms": [DB | {"boot": "50s"}]}, steps).run
    [client] = run.clients
    assert run.ends_in_gap(client)
    assert 0 < run.outcomes["lost_durable_entries"] <= 2 * run.outcomes["rpo_s"] + 2


def test_a_vm_that_the_file_deletes_has_lost_no_data(tmp_path):
    vms = [DB | {"deleted_at": "20s"}, DB | {"name": "web"}]
    run = carried_out(tmp_path, {"vms": vms}, [fault("host_crash", "h1")]).run
    assert run.outcomes["lost_durable_entries"] == 0


def test_the_verdict_names_the_disk_that_was_not_read(tmp_path):
    [db] = LOCAL["vms"]
    keys = LOCAL | {"vms": [db, db | {"name": "web", "initial_host": "h1"}]}
    verdict = carried_out(tmp_path, keys, [CRASH]).verdict
    assert verdict.why.endswith("disk of db could not be read; select the other VMs with 'of'.")


@pytest.mark.parametrize(
    ("kind", "is_said"), [("primary", True), ("majority", True), ("all", False)]
)
def test_an_unread_replica_gets_a_word_on_replication(tmp_path, kind, is_said):
    [db] = LOCAL["vms"]
    vms = [
        db,
        db | {"name": "db2", "initial_host": "h1"},
        db | {"name": "db3", "initial_host": "h3"},
    ]
    keys = LOCAL | {"vms": vms, "services": [{"name": "data", "needs": [{kind: "db*"}]}]}
    why = carried_out(tmp_path, keys, [CRASH]).verdict.why
    assert ("replication between VMs" in why, "select the other" in why) == (is_said, not is_said)


def test_many_disks_are_read_at_once_and_again_with_the_same_result(tmp_path, monkeypatch):
    read_back = Observer.read_back
    lasted_s = []

    async def read_twice(observer):
        began_s = observer.now_s()
        await read_back(observer)
        lasted_s.append(observer.now_s() - began_s)
        return await read_back(observer)

    monkeypatch.setattr(Observer, "read_back", read_twice)
    monkeypatch.setattr(disk_reader, "CLIENTS_AT_ONCE", 7)
    keys = {"vms": [DB | {"name": "db-{}", "count": 30}]}
    run = carried_out(tmp_path, keys, [fault("host_hang", "h2")]).run
    assert [client.lost for client in run.clients] == [0] * 30
    assert max(lasted_s) < 0.1  # emulated


@pytest.mark.planted
def test_a_block_that_the_array_has_dropped_is_lost(tmp_path, monkeypatch):
    pieces = Controller.pieces
    monkeypatch.setattr(Controller, "pieces", lambda *given: iter([*pieces(*given)][1:]))
    assert carried_out(tmp_path, {}, [CRASH]).run.outcomes["lost_durable_entries"] == 1
