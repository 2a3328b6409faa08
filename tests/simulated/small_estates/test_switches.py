"""With two switches, no party depends on the first one."""

import json

import pytest

from cluster.files.datacenter import load
from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.remedies.table import REMEDIES, remedy_for
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import Uplink
from fusion.chaos.splits.reachability import Reachability
from tests.support.availability.cold_starts import (
    account_of,
    simulate,
    surveyed_harms,
    write_experiment,
)
from tests.support.commands.single_role import result_alone
from tests.support.generated.generator import generate
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.storage.small_estates import crash, two_switches, vm

STORAGE = {
    "array": ({}, 3),
    "array pair": ({"standby": True}, 3),
    "ceph": ({"pools": [{"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB"}]}, 3),
    "vsan": ({"pools": [{"name": "tank", "like": "vsan", "hosts": "h*", "disks": "1TiB"}]}, 2),
    "big vsan": ({"pools": [{"name": "tank", "like": "vsan", "hosts": "h*", "disks": "1TiB"}]}, 4),
}
PARTS = ["sw-a", "sw-b", "h1.eth0", "h1.eth1", "h2.eth0", "h2.eth1"]


def loaded(folder, datacenter):
    (folder / "dc.yaml").write_text(json.dumps(datacenter))
    return load(str(folder / "dc.yaml"))


def down(part, at=5, **keys):
    kind = "uplink_down" if "." in part else "switch_down"
    return {"kind": kind, "targets": part, "at": at} | keys


def each_part_fails(parts=PARTS):
    return [down(part, 5 + 40 * place, lasts=30) for place, part in enumerate(parts)]


@pytest.mark.parametrize("storage", rest_at_night(STORAGE))
def test_no_switch_and_no_uplink_costs_anything(tmp_path, storage):
    datacenter = two_switches(*STORAGE[storage])
    run = simulate(tmp_path, datacenter, each_part_fails(), 250).run
    assert not run.violations
    assert (run.outcomes["failovers"], run.outcomes["service_lost_s"]) == (0, 0)


@pytest.mark.parametrize("storage", rest_at_night(STORAGE))
def test_a_survey_finds_no_harm_in_a_switch_or_an_uplink(tmp_path, storage):
    write_experiment(tmp_path, two_switches(*STORAGE[storage]), [])
    failures = [f"{'uplink' if '.' in part else 'switch'} {part} fails" for part in PARTS]
    harms = result_alone(surveyed_harms, str(tmp_path / "dc.yaml"), failures)
    assert [(harm.lost_s, harm.stuck) for harm in harms] == [(0, 0)] * len(PARTS)


def test_switches_without_a_cable_between_them_both_reach_the_users(tmp_path):
    datacenter = two_switches({})
    del datacenter["networks"]["physical_switches"][1]["connected_to"]
    run = simulate(tmp_path, datacenter, each_part_fails(), 250).run
    assert (run.outcomes["failovers"], run.outcomes["service_lost_s"]) == (0, 0)


def test_each_of_two_cores_may_die(tmp_path):
    faults = each_part_fails(["core-a", "core-b", "sw-a"])
    run = simulate(tmp_path, two_switches({}, with_cores=True), faults, 130).run
    assert (run.outcomes["failovers"], run.outcomes["service_lost_s"]) == (0, 0)


def test_both_switches_take_the_service_down(tmp_path):
    fault = {"kind": "switch_down", "targets": ["sw-a", "sw-b"], "at": 5}
    assert simulate(tmp_path, two_switches({}), [fault], 30).run.outcomes["service_lost_s"] > 20


def migration_s(folder, faults, **host_keys):
    datacenter = two_switches({})
    datacenter["hosts"][0] |= host_keys
    orders = [{"at": 8, "do": "vm migrate app --to h2"}]
    return simulate(folder, datacenter, faults, 30, orders=orders).run.outcomes["orders_s"]


@pytest.mark.parametrize("part", rest_at_night(["sw-a", "h1.eth0", "h2.eth0"]))
def test_a_migration_takes_the_card_that_has_a_link(tmp_path, part):
    usual_s = migration_s(tmp_path, [down("sw-b")])
    assert migration_s(tmp_path, [down(part)]) == pytest.approx(usual_s, rel=0.05)


def test_a_migration_under_way_changes_the_card(tmp_path):
    slow = {"migration_network": "100Mbit/s"}
    usual_s = migration_s(tmp_path, [down("sw-b", 9)], **slow)
    assert usual_s > 1
    assert migration_s(tmp_path, [down("sw-a", 9)], **slow) == pytest.approx(usual_s, rel=0.05)


def test_migrations_return_to_the_first_card(tmp_path):
    nics = two_switches({})["hosts"][0]["nics"]
    nics[1]["link"] = "100Mbit/s"
    on_second_s = migration_s(tmp_path, [down("sw-a")], nics=nics)
    assert migration_s(tmp_path, [down("sw-a", lasts=1)], nics=nics) < on_second_s / 2


def test_a_card_that_is_no_uplink_loses_its_link_with_its_switch(tmp_path):
    datacenter = two_switches({})
    datacenter["hosts"][0]["nics"].append({"name": "eth2"})
    datacenter["networks"]["switches"] = [{"name": "production", "uplinks": ["eth2"]}]
    fault = Fault(FaultKind.SWITCH_DOWN, 0.0, 9.0, ("sw-b",))
    state = Reachability.predicted(loaded(tmp_path, datacenter), [fault]).uplinks
    assert state.shares[Uplink("h1", "eth1")] == 0
    assert Uplink("h1", "eth0") not in state.shares


def test_a_fault_tolerant_vm_answers_without_the_first_switch(tmp_path):
    datacenter = two_switches({}) | {"vms": [vm(boot=2, fault_tolerance=True)]}
    assert simulate(tmp_path, datacenter, [down("sw-a")], 20).run.outcomes["service_lost_s"] == 0


BOTH = [down("sw-a", 2), down("sw-b")]
OF_BOTH = "switch_down on sw-a, sw-b"
ALL_APART = {"kind": "partition", "targets": "h*", "peers": "*", "at": 5}
ARRAY_DIES = {"kind": "array_crash", "targets": "san-1", "at": 5}

#: Platform and faults, with the cause and the detail of the longest wait.
CUTS = {
    "both switches": ("vsphere", BOTH, "no-network", OF_BOTH),
    "for a short time": ("vsphere", [BOTH[0], down("sw-b", lasts=10)], "no-storage", OF_BOTH),
    "dead hosts": ("vsphere", [*BOTH, crash("h*", 4)], "host-down", "no other host is responding"),
    "partition": ("vsphere", [ALL_APART], "no-network", "partition on h1, h2, h3"),
    "quorum": ("proxmox", BOTH, "no-quorum", OF_BOTH),
    "one switch": ("vsphere", [BOTH[0], ARRAY_DIES], "no-storage", ""),
}


@pytest.mark.parametrize("case", rest_at_night(CUTS, usual=3))
def test_an_account_names_the_faults_that_cut_a_host_off(tmp_path, case):
    platform, faults, cause, detail = CUTS[case]
    datacenter = two_switches({}) | {"platform": platform}
    account = account_of(simulate(tmp_path, datacenter, faults, 45).run)
    wait = max(account.phases, key=lambda phase: phase.lost_s).wait
    assert (wait.cause, wait.detail) == (cause, detail)


@pytest.mark.parametrize("sort", [Sort.SWITCH, Sort.UPLINK])
@pytest.mark.parametrize("has_second_path", [True, False])
def test_a_second_path_is_advised_only_where_it_is_missing(tmp_path, sort, has_second_path):
    datacenter = two_switches({})
    if not has_second_path:
        datacenter["hosts"][0]["nics"][1]["planes"] = ["management"]
    reason = Reason(sort, "", lost=frozenset(["sw-a", "sw-b"]))
    advice = remedy_for(reason, loaded(tmp_path, datacenter))
    assert (advice == REMEDIES[sort].advice) != has_second_path


@pytest.mark.seeds(1, 2)
def test_either_of_two_equal_switches_gives_the_same_verdict(tmp_path, seed):
    protection = ["fault-tolerance"] * (seed % 2)
    datacenter = generate(seed, "estate-switches", "clients", *protection).file
    for hosts in datacenter["hosts"]:
        for nic in hosts.get("nics", ()):
            nic.pop("link", None)  # with a slower card, the switches would not be equal

    def verdict_without(switch):
        fault = {"kind": "switch_down", "targets": switch, "at": 5}
        orders = [{"at": 10, "do": "vm migrate web-2"}]
        limits = ["failovers == 0", "downtime_s <= 10s", "availability >= 95%", "orders_s <= 40s"]
        evidence = simulate(tmp_path, datacenter, [fault], 60, expectations=limits, orders=orders)
        verdict = evidence.verdict
        return verdict.judgement, [finding.judgement for finding in verdict.findings]

    assert verdict_without("r1") == verdict_without("r2")
