"""Jobs of ZFS replication in the import of Proxmox VE."""

import json

import pytest

from cluster.cli.imports.findings import findings_of
from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.proxmox_schedules import longest_gap_s
from cluster.files.importers.unknowns import unknown_names
from fusion.errors import InvalidInput
from fusion.storage.local_copies import Replicas

GIB = 1 << 30
DAY = 24 * 60
NODES = ["pve1", "pve2", "pve3"]
RESOURCES = [
    *(
        {"type": "node", "node": node, "status": "online", "maxcpu": 16, "maxmem": 64 * GIB}
        for node in NODES
    ),
    *(
        {"type": "storage", "storage": "tank", "node": node, "plugintype": "zfspool"}
        | {"content": "images", "maxdisk": 900 * GIB, "disk": 90 * GIB}
        for node in NODES
    ),
    *(
        {"type": "qemu", "vmid": 100 + number, "name": name, "node": node, "status": "running"}
        | {"maxcpu": 2, "maxmem": 4 * GIB, "maxdisk": 50 * GIB, "hastate": "started"}
        for number, (name, node) in enumerate([("erp", "pve1"), ("mail", "pve2")])
    ),
]


def job(guest, target, **keys):
    return {"id": f"{guest}-0", "guest": guest, "target": target, "type": "local"} | keys


def imported(folder, jobs):
    (folder / "pve.json").write_text(json.dumps(RESOURCES))
    (folder / "jobs.json").write_text(json.dumps(jobs))
    listing = None if jobs is None else folder / "jobs.json"
    found = import_export(folder / "pve.json", replication=listing)
    (folder / "dc.yaml").write_text(found.text)
    return found


def copies_in(file):
    datacenter = load(str(file))
    replicas = Replicas(datacenter)
    specs = (vm.spec for vm in datacenter.vms)
    return {vm.name: (replicas.interval_s(vm), replicas.other_hosts(vm)) for vm in specs}


@pytest.mark.parametrize(
    ("jobs", "erp", "mail"),
    [
        ([job(100, "pve2"), job(101, "pve1")], (900, ["pve2"]), (900, ["pve1"])),
        ([job(100, "pve3", schedule="*/5")], (300, ["pve3"]), (0, [])),
        (
            [job(100, "pve2"), job(101, "pve3", schedule="hourly")],
            (900, ["pve2"]),
            (3600, ["pve3"]),
        ),
        ([job(100, "pve2"), job(100, "pve3")], (900, ["pve2", "pve3"]), (0, [])),
        ([job(100, "pve2", disable=1)], (0, []), (0, [])),
        ([], (0, []), (0, [])),
    ],
)
def test_each_vm_gets_the_nodes_and_the_interval_of_its_jobs(tmp_path, jobs, erp, mail):
    assert "replication: [" not in imported(tmp_path, jobs).text
    assert copies_in(tmp_path / "dc.yaml") == {"erp": erp, "mail": mail}


def test_a_job_that_fits_no_vm_is_reported(tmp_path):
    assert "999" in " ".join(imported(tmp_path, [job(999, "pve2")]).inventory.omitted)


def test_the_suggested_lines_replicate_the_pool(tmp_path):
    assumptions = imported(tmp_path, None).inventory.assumptions
    [lines] = [it.partition("as its base: ")[2] for it in assumptions if "as its base: " in it]
    (tmp_path / "own.yaml").write_text(f"base: dc.yaml\n{lines}\n")
    assert copies_in(tmp_path / "own.yaml")["erp"] == (900, ["pve2", "pve3"])
    assert all(it.kind != "replication" for it in load(str(tmp_path / "own.yaml")).unknowns)


@pytest.mark.parametrize("jobs", [RESOURCES, {"a": 1}, [{"id": "100-0"}]])
def test_other_listings_are_refused(tmp_path, jobs):
    with pytest.raises(InvalidInput, match=r"jobs\.json"):
        imported(tmp_path, jobs)


@pytest.mark.parametrize(
    ("schedule", "minutes"),
    [
        ("*/15", 15),
        ("*/1", 1),
        ("*:0/30", 30),
        ("*/2:00", 120),
        ("2,22:30", 20 * 60),
        ("22:30", 24 * 60),
        ("sun 01:00", 7 * 24 * 60),
        ("mon..fri", 3 * 24 * 60),
        ("mon..fri 7..18:00/15", 60 * 60 + 15),
        ("sun..thu 7..18:00/15", 60 * 60 + 15),
        ("Friday..Monday", 4 * DAY),
        ("mon..fri */1:00", 2 * DAY + 60),
        ("mon..fri 8..17,22:0/15", 2 * DAY + 9 * 60 + 15),
        ("12/2:5", 14 * 60),
        ("*", 1),
        ("*:*:0/10", 1),
        ("02:30:15", DAY),
        ("*-*-* 04:00 UTC", DAY),
        ("daily UTC", DAY),
        ("weekly", 7 * DAY),
        ("monthly", 31 * DAY),
        ("*-05", 31 * DAY),
        ("*-31", 61 * DAY),
        ("*-*/10", 10 * DAY),
        ("sat *-1..7 15:00", 35 * DAY),
        ("Sat *-1..7 */30", 34 * DAY + 30),
        ("quarterly", 92 * DAY),
        ("semi-annually", 184 * DAY),
        ("yearly", 366 * DAY),
        ("*-12-31 23:50", 366 * DAY),
        ("02-29 1,2:07", 1461 * DAY - 60),
        ("02-29 1:0,7", 1461 * DAY - 7),
    ],
)
def test_schedules(tmp_path, schedule, minutes):
    assert longest_gap_s(schedule) == 60 * minutes
    imported(tmp_path, [job(100, "pve2", schedule=schedule)])
    assert copies_in(tmp_path / "dc.yaml")["erp"] == (60 * minutes, ["pve2"])


@pytest.mark.parametrize(
    "schedule",
    ["now and then", "mon..", "25:00", "*/0", "5..1", "02:30 mon", "UTC", "2015-10-21", "02-30"],
)
def test_a_job_without_an_interval_is_left_out(tmp_path, schedule):
    found = imported(tmp_path, [job(100, "pve2", schedule=schedule), job(101, "pve1")])
    [line] = found.inventory.omitted
    assert repr(schedule) in line
    assert "100 to pve2" in line
    assert copies_in(tmp_path / "dc.yaml") == {"erp": (0, []), "mail": (900, ["pve1"])}
    assert unknown_names(found.inventory)["replication"] == ["tank.pve1"]


def test_a_vm_with_another_job_stays_replicated(tmp_path):
    found = imported(tmp_path, [job(100, "pve2", schedule="often"), job(100, "pve3")])
    assert "100 to pve2" in " ".join(found.inventory.omitted)
    assert copies_in(tmp_path / "dc.yaml")["erp"] == (900, ["pve3"])
    assert "replication" not in unknown_names(found.inventory)


def test_a_job_to_an_unknown_node_leaves_the_other_jobs(tmp_path):
    found = imported(tmp_path, [job(100, "pve2"), job(100, "pve9")])
    assert "100 to pve9" in " ".join(found.inventory.omitted)
    assert copies_in(tmp_path / "dc.yaml")["erp"] == (900, ["pve2"])


def test_used_space_stays_but_for_the_copies(tmp_path):
    found = imported(tmp_path, [job(100, "pve3")])
    used = {it.name: it.used_bytes // GIB for it in found.inventory.datastores}
    assert used == {"tank.pve1": 90, "tank.pve2": 90, "tank.pve3": 40}


def test_a_job_after_a_failover_copies_back_and_keeps_its_exact_gap(tmp_path):
    imported(tmp_path, [job(100, "pve1", source="pve3", schedule="mon..fri 7..18:00/15")])
    every_s, hosts = copies_in(tmp_path / "dc.yaml")["erp"]
    assert (every_s, list(hosts)) == ((60 * 60 + 15) * 60, ["pve3"])


@pytest.mark.parametrize(("copied", "found"), [([100, 101], ""), ([100], "1 of its VMs can run")])
def test_replicated_vms_are_not_found_to_need_their_host(tmp_path, copied, found):
    made = imported(tmp_path, [job(guest, "pve3") for guest in copied])
    weak_spots = [it for it in findings_of(made.text, tmp_path).weak_spots if "tolerate" in it]
    assert [found in it for it in weak_spots] == [True] * bool(found)
