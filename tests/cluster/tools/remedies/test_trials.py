"""Remedies pass, their lines give the tested datacenter, and wrong reasons are rejected."""

from __future__ import annotations

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import Candidate, candidates_for
from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.sorts import Sort
from cluster.tools.remedies.trial import TrialOutcome, try_candidate
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.chaos.experiment.evidence import NO_CONTROL, Judgement
from tests.cluster.tools.remedies.experiments import HOST, PAIR, fault, hosts, type_in, vm, written

RACKS = [hosts(2, rack="r1"), hosts(2, rack="r2", first=3)]
FULL = [vm("db", "h1", 20), vm("other", "h2", 20)]
RULE = {"name": "apart", "kind": "vms-to-hosts", "vms": "web-*", "hosts": "h*"}
NO_STORAGE = {"faults": [fault("partition", planes="storage")]}


def cluster(**keys):
    return {"clusters": [{"name": "c", **keys}]}


#: Keys of the datacenter and of the experiment, and a part of the lines that pass.
REMEDIES = {
    "no section": (PAIR, {"limit": "3s"}, "vms: web-*}]}]  # at the top level"),
    "a rule exists": (PAIR | cluster(rules=[RULE]), {"limit": "3s"}, "name: apart-2"),
    "two hosts": (PAIR | {"hosts": [hosts(2)]}, {"limit": "3s"}, "strength: should"),
    "rack": (
        PAIR | {"hosts": RACKS},
        {"limit": "3s", "faults": [fault(targets={"rack": "r1"})]},
        "across: racks",
    ),
    "two faults": (
        PAIR | {"hosts": [hosts(4)]},
        {"limit": "3s", "faults": [fault(), fault(targets="h4", at="4s")]},
        "keep-apart",
    ),
    "group of hosts": ({"hosts": [hosts(2)], "vms": FULL}, {}, "count: 3  # in hosts: h{}"),
    "single hosts": (
        {"hosts": [{"name": "h2", **HOST}, {"name": "h1", **HOST}], "vms": FULL},
        {},
        "- {name: h3, cores: 8, memory: 32GiB}  # at the end of hosts",
    ),
    "the largest host is in the rack that fails": (
        {
            "hosts": [hosts(1, rack="r1", memory="64GiB"), hosts(1, rack="r2", first=2)],
            "vms": [vm("db", "h1", 40)],
        },
        {"faults": [fault(targets={"rack": "r1"})]},
        "memory: 64GiB, rack: r2}",
    ),
    "standby in another rack": (
        {"hosts": RACKS},
        {"limit": "4s", "faults": [fault(targets={"rack": "r1"})]},
        "fault_tolerance: true",
    ),
    "replaced": ({}, {"vms": [vm("db", "h1", ha=False)]}, "in vms of the experiment: db"),
    "two needs without HA": (
        {
            "vms": [vm(name, "h1", ha=False) for name in ("db", "web", "test")],
            "services": [{"name": "app", "needs": [{"all": "db"}, {"all": "web"}]}],
        },
        {},
        "ha: true  # in vms: db, web\n",
    ),
    "cluster without HA": (cluster(ha=False), {}, "ha: true  # in clusters: c"),
    "storage": ({}, NO_STORAGE, "storage_fault: restart"),
    "delay": (
        cluster(storage_fault="restart", storage_fault_delay="2m"),
        NO_STORAGE,
        "storage_fault_delay: 15s",
    ),
    "isolation": (
        {},
        {"faults": [fault("partition", planes=["management", "migration", "service"])]},
        "isolation_response: stop",
    ),
    "guest": (
        {"vms": [vm("db", on_guest_fault="leave")]},
        {"faults": [fault("guest_crash", "db")]},
        "on_guest_fault: restart",
    ),
    "array": ({}, {"faults": [fault("array_crash", "san-1")]}, "storage: {standby: true}"),
    "full": ({}, {"faults": [fault("full_datastore", "ds-1")]}, "thin: false"),
    "quorum": (
        cluster(quorum={"watchdog": "5s"}) | {"hosts": [hosts(2)]},
        {},
        "quorum: {watchdog: 5s, arbiter: true}",
    ),
    "VRM": ({}, {"faults": [fault(), fault("vrm_crash", "vrm")]}, "needed_for_ha: false"),
    "queue": (
        cluster(restarts_per_host=1)
        | {"hosts": [hosts(2)], "vms": [vm("first", "h1", boot="15s"), vm("db", "h1", boot="6s")]},
        {},
        "restarts_per_host: 8",
    ),
    "fencing": ({}, {"limit": "4s"}, "fault_tolerance: true"),
}


def failure_of(loaded):
    evidence = carry_out(loaded, control=NO_CONTROL)
    assert evidence.verdict.judgement is Judgement.FAIL, evidence.verdict.why
    return evidence


@pytest.mark.parametrize("name", REMEDIES)
def test_the_lines_of_a_remedy_give_the_datacenter_that_has_passed(tmp_path, name):
    datacenter, keys, words = REMEDIES[name]
    loaded = written(tmp_path, datacenter, **keys)
    evidence = failure_of(loaded)
    texts = {"\n".join((*it.lines, "")): it for it in candidates_for(loaded, evidence)}
    candidate = next((texts[text] for text in texts if words in text), None)
    assert candidate, list(texts)
    trial = try_candidate(candidate, loaded, evidence)
    assert (trial.outcome, trial.why) == (TrialOutcome.PASSED, "")
    assert len(trial.findings) == (2 if candidate.sort is Sort.TOGETHER else 1)
    type_in(candidate.lines, tmp_path / "site.yaml", tmp_path / "test.yaml")
    assert load(loaded.source).datacenter == candidate.loaded.datacenter


MOVE = {"initial_host": "h3"}
DODGES = "it only moves db away from the fault"
CANNOT_FOLLOW = "it moves db out of the fault's reach, so it can't be tested"

#: Keys of the datacenter and of the experiment, new keys of the first VM, and the objection.
WRONG_REASONS = {
    "host": ({}, {"limit": "4s"}, MOVE, DODGES),
    "rack": (
        {"hosts": RACKS},
        {"limit": "4s", "faults": [fault(targets={"rack": "r1"})]},
        MOVE,
        DODGES,
    ),
    "two targets": ({}, {"limit": "4s", "faults": [fault(targets=["h1", "h2"])]}, MOVE, DODGES),
    "two faults": (
        {},
        {"limit": "4s", "faults": [fault(targets="h2"), fault(at="4s")]},
        MOVE,
        DODGES,
    ),
    "switch": (
        {"hosts": RACKS, "networks": {}},
        {"faults": [fault("switch_down", "r1")]},
        MOVE,
        CANNOT_FOLLOW,
    ),
    "sides": ({}, {"faults": [fault("partition", peers=["h2", "san-1"])]}, MOVE, CANNOT_FOLLOW),
    "a VM without a service pays": (
        {
            "hosts": [hosts(2)],
            "vms": [
                vm("db", "h1", 12, restart_priority="low"),
                vm("erp", "h1", 12),
                vm("rds", "h2", 12),
            ],
        },
        {},
        {"restart_priority": "high"},
        "erp stays down instead",
    ),
    "lucky standby": (
        {"vms": [vm("db", "h1"), vm("other", "h2", 20)]},
        {"limit": "4s", "faults": [fault(targets=["h1", "h2"])]},
        {"fault_tolerance": True},
        "nothing keeps the standby of db off the other targets",
    ),
    "only the figure": (
        {"hosts": [hosts(2)], "vms": FULL},
        {"expectations": ["given_up == 0"]},
        {"ha": False},
        "db is still down for 28s",
    ),
}


@pytest.mark.planted
@pytest.mark.parametrize("name", WRONG_REASONS)
def test_a_pass_for_a_wrong_reason_is_rejected(tmp_path, name):
    datacenter, keys, of_vm, objection = WRONG_REASONS[name]
    loaded = written(tmp_path, datacenter, **keys)
    edited = WrittenDatacenter(loaded).load([FileChange(("vms", 0), *it) for it in of_vm.items()])
    trial = try_candidate(Candidate(Sort.OTHER, name, (), edited), loaded, failure_of(loaded))
    assert (trial.outcome, trial.why) == (TrialOutcome.REJECTED, objection)


@pytest.mark.parametrize(
    ("datacenter", "titles"),
    [
        ({"platform": "vsphere"}, ["fault tolerance"]),
        ({"platform": "proxmox"}, []),
        ({"hosts": [hosts(2)], "vms": FULL}, ["one more host"]),  # no room for a standby
    ],
)
def test_an_impossible_edit_is_no_candidate(tmp_path, datacenter, titles):
    loaded = written(tmp_path, datacenter, "4s")
    assert [each.title for each in candidates_for(loaded, failure_of(loaded))] == titles


@pytest.mark.parametrize("needs", [{"app": ["db"], "site": ["web"]}, {"app": ["db", "web"]}])
def test_the_fault_also_follows_the_vm_of_a_shorter_outage(tmp_path, needs):
    datacenter = {
        "hosts": [hosts(2)],
        "vms": [vm("db", "h1", 18), vm("fill", "h2", 22), vm("web", boot="15s")],
        "services": [{"name": it, "needs": [{"all": name} for name in needs[it]]} for it in needs],
    }
    loaded = written(tmp_path, datacenter, expectations=["service_lost_s <= 15s"])
    evidence = failure_of(loaded)
    trial = try_candidate(candidates_for(loaded, evidence)[0], loaded, evidence)
    assert (trial.outcome, trial.why) == (
        TrialOutcome.REJECTED,
        "it only moves web away from the fault",
    )


@pytest.mark.parametrize("worker", [{"all": "worker"}, {"service": "jobs"}])
def test_a_redirected_fault_is_judged_by_the_need_that_the_edit_addresses(tmp_path, worker):
    datacenter = {
        "vms": [vm("mq-{}", ["h1", "h1", "h2"], count=3), vm("worker", "h3")],
        "services": [
            {"name": "app", "needs": [{"majority": "mq-*", "takeover": "2s"}, worker]},
            {"name": "jobs", "needs": [{"all": "worker"}]},
        ],
    }
    limits = ["service_lost_s of app <= 4s", "service_lost_s of jobs <= 1s"]
    loaded = written(tmp_path, datacenter, expectations=limits)
    evidence = failure_of(loaded)
    trial = try_candidate(candidates_for(loaded, evidence)[0], loaded, evidence)
    assert (trial.outcome, trial.unaddressed) == (TrialOutcome.PASSED, ("worker",))
    assert trial.value <= 4


def test_an_edit_that_only_dodges_a_part_of_the_fault_does_not_help(tmp_path):
    datacenter = {
        "vms": [vm("db", "h1", boot="15s"), vm("web", "h1")],
        "services": [{"name": "app", "needs": [{"all": "db"}, {"all": "web"}]}],
    }
    loaded = written(tmp_path, datacenter, "4s")
    edited = WrittenDatacenter(loaded).load([FileChange(("vms", 0), "initial_host", "h3")])
    trial = try_candidate(Candidate(Sort.OTHER, "a move", (), edited), loaded, failure_of(loaded))
    assert (trial.outcome, trial.helps, len(trial.findings)) == (TrialOutcome.FAILED, False, 2)
