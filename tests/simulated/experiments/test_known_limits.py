"""Each known limit has an experiment whose pass says ``not tested``, and one whose doesn't."""

from typing import NamedTuple

import pytest

from cluster.files.datacenter import load
from fusion.chaos.experiment.limits import copies, pools, restarts, space, unlimited_transfers
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.limits.table import KNOWN_LIMITS
from tests.support.availability.cold_starts import CUT, H1_DIES, ONBOOT, estate, simulate, vm
from tests.support.storage.small_estates import crash, replicated


class Case(NamedTuple):
    """``clear`` has the arguments that differ in the experiment which does not meet the limit."""

    file: dict
    condition: str
    duration: float
    clear: dict
    faults: tuple = ()
    orders: tuple = ()


def on_ceph(like="ceph", **keys):
    pool = {"name": "tank", "like": like, "hosts": "h*", "disks": "1TiB"} | keys
    hosts = [{"name": "h{}", "count": 4, "cores": 8, "memory": "32GiB", "boot": 10}]
    return estate("none", vm("app", 2), storage={"pools": [pool]}, hosts=hosts, clients=USERS)


def on_arrays(*, capacity="1TiB", used="10GiB", storage=None, **of_vm):
    old = {"name": "old", "capacity": capacity} | ({"used": used} if used else {})
    arrays = [{"name": "nas", "datastores": [old, {"name": "new", "capacity": "1TiB"}]}]
    app = vm("app", 2, volumes=[{"size": "100GiB"}], **of_vm)
    return estate("none", app, storage={"arrays": arrays} | (storage or {}), services=[])


def two_sites(**keys):
    groups = [{"name": "all", "vms": "app"}]
    return on_arrays(**keys) | {"second_site": {"name": "lyon"}, "site_groups": groups}


def order(command, at=5):
    return {"at": at, "do": command}


def fill(target, percent, **keys):
    return {"kind": "full_datastore", "at": 5, "targets": target, "percent": percent} | keys


NARROW = {"kind": "bandwidth", "at": 1, "lasts": 15, "targets": "h1", "bandwidth": "100Mbit/s"}
USERS = [{"vms": "all", "every": "1s"}]
WRITES = {"iops": 100, "rate": "200MiB/s", "reads": "0%"}
MANY_ONBOOT = [vm(name, 2, **ONBOOT) for name in ("app", *(f"vm{n}" for n in range(10)))]

CASES = {
    restarts.lost_ha_master: Case(
        estate("vsphere", vm("app", 2)),
        "downtime_s <= 40s",
        60,
        {"condition": "downtime_s <= 50s"},
        [H1_DIES],
    ),
    restarts.sequential_autostarts: Case(
        estate("proxmox", *MANY_ONBOOT),
        "downtime_s <= 140s",
        170,
        {"condition": "downtime_s <= 160s"},
        [CUT],
    ),
    pools.clean_ceph_stop: Case(
        on_ceph(),
        "downtime_s <= 15s",
        40,
        {"condition": "downtime_s <= 17s"},
        (),
        [order("host reboot h2")],
    ),
    pools.instant_catch_up: Case(
        on_ceph(),
        "downtime_s <= 5m",
        140,
        {"faults": [crash("h2", 5, lasts=20), crash("h2", 70, lasts=20)]},
        [crash("h2", 5, lasts=20), crash("h3", 70, lasts=20)],
    ),
    pools.free_rebuild: Case(
        on_ceph(rebuild_after="30s"),
        "latency_p95_s <= 1m",
        600,
        {"file": on_ceph(rebuild_after="1h")},
        [crash("h4", 5)],
    ),
    pools.ceph_full_ratio: Case(
        on_ceph(), "downtime_s <= 1s", 20, {"faults": [fill("tank", 94)]}, [fill("tank", 95)]
    ),
    space.full_at_launch: Case(
        on_arrays(capacity="50GiB", used="50GiB"),
        "downtime_s <= 1m",
        40,
        {"file": on_arrays(capacity="50GiB", used="49GiB")},
        [H1_DIES],
    ),
    space.thin_growth: Case(
        on_arrays(capacity="20GiB", disk=WRITES),
        "downtime_s <= 1s",
        60,
        {"duration": 45},
        [crash("h3", 5)],
    ),
    space.late_freeze: Case(
        on_arrays(storage={"renewal": "11s"}),
        "downtime_s <= 30s",
        60,
        {"condition": "downtime_s <= 40s"},
        [fill("old", 100, lasts=20)],
    ),
    copies.copies_without_used_data: Case(
        on_arrays(),
        "orders_s <= 1m",
        20,
        {"file": on_arrays(used=None)},
        (),
        [order("vm clone app twin")],
    ),
    copies.moves_without_used_data: Case(
        on_arrays(used=None),
        "orders_s <= 250s",
        20,
        {"condition": "orders_s <= 260s"},
        (),
        [{"at": 5, "move_volume": "app", "to": "new"}],
    ),
    copies.moves_beside_disk_loads: Case(
        on_arrays(disk=WRITES),
        "orders_s <= 45s",
        60,
        {"condition": "orders_s <= 55s"},
        (),
        [{"at": 5, "move_volume": "app", "to": "new"}],
    ),
    space.used_data_at_second_site: Case(
        two_sites(),
        "downtime_s <= 5m",
        60,
        {"file": two_sites(used=None)},
        (),
        [{"at": 5, "fail_over": "all"}],
    ),
    unlimited_transfers.moves_over_poor_links: Case(
        on_arrays(),
        "orders_s <= 1m",
        60,
        {"faults": [NARROW | {"at": 40}]},
        [NARROW],
        [{"at": 5, "move_volume": "app", "to": "new"}],
    ),
    copies.instant_snapshot_merges: Case(
        on_arrays(disk=WRITES),
        "orders_s <= 25s",
        70,
        {"condition": "orders_s <= 35s"},
        (),
        [order("vm snapshot create app before"), order("vm snapshot delete app before", 65)],
    ),
    copies.early_retry_of_copies: Case(
        replicated("1m", 2),
        "rpo_s <= 2m",
        420,
        {"condition": "rpo_s <= 5m"},
        [crash("h2", 10, lasts=10), crash("h1", 240)],
    ),
}

#: Limits of the files and faults themselves, which the tests of answers and transfers cover.
TESTED_ELSEWHERE = ("racks", "storage_controllers", "unlimited_transfers", "users")


def sentences(folder, limit, case):
    evidence = simulate(
        folder,
        case.file,
        case.faults,
        case.duration,
        orders=case.orders,
        expectations=[case.condition],
    )
    assert evidence.verdict.judgement == "pass", evidence.verdict.why
    (finding,) = evidence.verdict.findings
    site = load(str(folder / "dc.yaml"))
    found = list(limit(Question(finding, evidence.run, site, evidence.experiment.faults)))
    assert {*found} <= {each.text for each in evidence.caveats if each.label == "not tested"}
    return found


@pytest.mark.parametrize("limit", CASES, ids=lambda limit: limit.__name__)
def test_only_a_pass_that_meets_a_limit_names_it(tmp_path, limit):
    case = CASES[limit]
    (sentence,) = sentences(tmp_path, limit, case)
    assert len(sentence.split()) <= 20
    assert not sentences(tmp_path, limit, case._replace(**case.clear))


def test_thick_volumes_count_towards_the_full_ratio_of_ceph(tmp_path):
    file = on_ceph(disks="75GiB", used="97GiB")
    file["vms"] = [vm("app", 2, volumes=[{"size": "90GiB", "thin": False}])]
    case = Case(file, "downtime_s <= 1m", 20, {}, [{"kind": "vrm_crash", "at": 1, "lasts": 2}])
    assert sentences(tmp_path, pools.ceph_full_ratio, case)


@pytest.mark.parametrize(("at", "is_named"), [(250, True), (270, False)])
def test_a_fault_can_meet_the_evacuation_of_full_volumes(tmp_path, at, is_named):
    steps = [crash("h3", at)], [order("datastore evacuate old")]
    case = Case(on_arrays(used=None), "downtime_s <= 1s", 300, {}, *steps)
    assert bool(sentences(tmp_path, copies.moves_without_used_data, case)) is is_named


def test_every_limit_has_a_case():
    modules = {limit.__module__.rpartition(".")[2] for limit in {*KNOWN_LIMITS} - {*CASES}}
    assert modules == {*TESTED_ELSEWHERE}
