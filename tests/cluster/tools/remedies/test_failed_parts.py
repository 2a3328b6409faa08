"""Advice and edits are left out if the same fault would still strike the same need."""

import pytest

from cluster.cli.chaos.remedies import Remedies
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.remedies.candidates import advice_for, candidates_for
from cluster.tools.remedies.sorts import Sort
from tests.cluster.tools.remedies.experiments import fault, hosts, vm, written
from tests.cluster.tools.remedies.test_trials import NO_STORAGE, RACKS, cluster, failure_of

QUORUM = cluster(quorum={"watchdog": "5s"})
ARBITER = cluster(quorum={"watchdog": "5s", "arbiter": True})
TWO = {"hosts": [hosts(2)]}
PAIRED = {"storage": {"standby": True}}
LEFT = {"rack": "r1"}
APART = "web-* kept apart"


def web(kind, *places, **keys):
    return {
        "vms": [vm("web-{}", list(places), count=len(places), **keys)],
        "services": [{"name": "app", "needs": [{kind: "web-*"}]}],
    }


def cut(targets, peers="*", planes="management"):
    return fault("partition", targets, peers=peers, planes=planes)


SPREAD = web("any", "h1", "h2")
GATHERED = web("any", "h1", "h1")
MAJORITY = web("majority", "h1", "h2", "h3")
NO_WITNESS = fault("partition", "arbiter")
NODE_DIES = fault("array_node_crash", "san-1-a", at="8s")

#: Keys of the datacenter, the faults, the sort of the advice, and the edits that are tested.
CASES = {
    "no node reaches another": (SPREAD | QUORUM, [cut("h*")], Sort.NETWORK, []),
    "the same in racks": (SPREAD | QUORUM | {"hosts": RACKS}, [cut("h*", "h*")], Sort.NETWORK, []),
    "two halves": (
        web("any", "h1", "h3") | QUORUM | {"hosts": RACKS},
        [cut(LEFT, {"rack": "r2"})],
        Sort.NO_QUORUM,
        ["a witness (arbiter)"],
    ),
    "two nodes apart": (
        SPREAD | QUORUM | TWO,
        [cut("h1", "h2")],
        Sort.NO_QUORUM,
        ["a witness (arbiter)"],
    ),
    "two nodes without any link": (SPREAD | QUORUM | TWO, [cut("h*")], Sort.NETWORK, []),
    "the other node has no quorum": (
        GATHERED | QUORUM | TWO,
        [fault()],
        Sort.NO_QUORUM,
        ["a witness (arbiter)"],
    ),
    "the other node has the arbiter": (GATHERED | ARBITER | TWO, [fault()], Sort.TOGETHER, [APART]),
    "the arbiter is away": (SPREAD | ARBITER | TWO, [NO_WITNESS, fault()], Sort.WITNESS, []),
    "all hosts die": (SPREAD, [fault(targets="h*")], Sort.ALL_HOSTS, []),
    "all hosts reboot": (SPREAD, [fault("reboot", "h*")], Sort.ALL_HOSTS, []),
    "a new host would be spared": (
        SPREAD | TWO,
        [fault(targets=["h1", "h2"])],
        Sort.ALL_HOSTS,
        ["one more host"],
    ),
    "the hosts die in turn": (
        GATHERED | {"hosts": [hosts(2, boot="1s")]},
        [fault(lasts="9s"), fault(targets="h2", at="25s")],
        Sort.TOGETHER,
        [APART],
    ),
    "all hosts are isolated": (
        SPREAD | cluster(isolation_response="stop"),
        [cut("h*")],
        Sort.NETWORK,
        [],
    ),
    "all hosts lose storage": (SPREAD, [cut("h*", planes="storage")], Sort.STORAGE_PATH, []),
    "one host loses storage": (
        {},
        NO_STORAGE["faults"],
        Sort.STORAGE_FAULT,
        ["restarts on a host with storage access"],
    ),
    "all hosts lose their users": (SPREAD, [cut("h*", planes="service")], Sort.USER_PATH, []),
    "a cut of no consequence": (
        GATHERED,
        [cut("h*", planes="migration"), fault()],
        Sort.TOGETHER,
        [APART],
    ),
    "a short fault of all hosts": (
        GATHERED | {"hosts": [hosts(3, boot="1s")]},
        [fault(), fault(targets=["h2", "h3"], lasts="1s")],
        Sort.TOGETHER,
        [APART],
    ),
    "a majority in two racks": (
        MAJORITY | {"hosts": RACKS},
        [fault(targets=LEFT)],
        Sort.FEW_DOMAINS,
        [],
    ),
    "a majority in three racks": (
        MAJORITY | {"hosts": [*RACKS, hosts(1, rack="r3", first=5)]},
        [fault(targets=LEFT)],
        Sort.TOGETHER,
        [APART],
    ),
    "a majority on two hosts": (
        web("majority", "h1", "h1", "h2") | TWO,
        [fault()],
        Sort.FEW_DOMAINS,
        [],
    ),
    "a pair in two racks": (
        web("primary", "h1", "h2") | {"hosts": RACKS},
        [fault(targets=LEFT)],
        Sort.TOGETHER,
        [APART],
    ),
    "an array without its witness": (PAIRED, [NO_WITNESS, NODE_DIES], Sort.WITNESS, []),
    "an array without both nodes": (
        PAIRED,
        [NO_WITNESS, NODE_DIES | {"targets": "san-1-*"}],
        Sort.ARRAY,
        [],
    ),
}


def advised(loaded):
    evidence = failure_of(loaded)
    sort, _ = advice_for(evidence, loaded.datacenter)
    return sort, [candidate.title for candidate in candidates_for(loaded, evidence)]


@pytest.mark.parametrize("name", CASES)
def test_only_what_can_help_is_advised_and_tested(tmp_path, name):
    datacenter, faults, sort, titles = CASES[name]
    assert advised(written(tmp_path, datacenter, "3s", faults=faults)) == (sort, titles)


def test_vms_without_a_service_get_the_same_advice(tmp_path):
    keys = {"faults": [cut("h*")], "expectations": ["downtime_s <= 3s"]}
    assert advised(written(tmp_path, QUORUM | {"services": []}, **keys)) == (Sort.NETWORK, [])


def test_no_rule_is_tested_while_the_other_host_is_in_maintenance(tmp_path):
    keys = {"orders": [{"at": 1, "enter_maintenance": "h2"}], "faults": [fault(at="8s")]}
    _, titles = advised(written(tmp_path, SPREAD | TWO, "3s", **keys))
    assert titles == ["one more host"]


@pytest.mark.parametrize(("count", "words"), [(1, "add a host with"), (2, "add a second VM")])
def test_a_second_vm_needs_a_host_that_the_orders_spare(tmp_path, count, words):
    datacenter = {"hosts": [hosts(count)], "vms": [vm("db", "h1", autostart=True)]}
    orders = [{"at": 1, "do": "host reboot h1 --shut-down"}]
    loaded = written(tmp_path, datacenter, "3s", orders=orders, faults=[])
    assert advice_for(failure_of(loaded), loaded.datacenter)[1].startswith(words)


@pytest.mark.parametrize(
    ("commands", "sort", "titles"),
    [
        (["create db s"], Sort.SNAPSHOT, []),
        (["create db s", "delete db s"], Sort.DATASTORE, ["thick volumes"]),
        (["create idle s"], Sort.DATASTORE, ["thick volumes"]),
        (["create busy s"], Sort.SNAPSHOT, ["thick volumes"]),
    ],
)
def test_thick_volumes_are_tested_only_for_vms_without_snapshots(tmp_path, commands, sort, titles):
    vms = [vm("db"), vm("idle"), vm("busy", disk={"iops": 100, "rate": "1MiB/s", "reads": "0%"})]
    orders = [{"at": 1 + 2 * row, "do": f"vm snapshot {it}"} for row, it in enumerate(commands)]
    faults = [fault("full_datastore", "ds-1", at="6s")]
    loaded = written(tmp_path, {"vms": vms}, "3s", orders=orders, faults=faults)
    assert advised(loaded) == (sort, titles)


def test_the_failed_part_is_named_until_a_change_of_it_passes(tmp_path):
    loaded = written(tmp_path, TWO, faults=[fault(targets=["h1", "h2"])])
    evidence = failure_of(loaded)
    assert list(Remedies(loaded, evidence, are_wanted=False).lines()) == [
        "add --remedies to test 1 change",
        "may help (not tested): add hosts in another rack or site, with independent power",
    ]
    document = Remedies(loaded, evidence, are_wanted=True).document()
    assert (document["remedies"][0]["outcome"], document["untested_advice"]) == ("passed", None)


PROTECTED = {"vms": [vm("db", "h1", boot="6s", fault_tolerance=True, on_guest_fault="restart")]}
UNPROTECTED = {"vms": [vm("db", "h1", boot="6s", on_guest_fault="restart")]}
GUEST_CRASH = fault("guest_crash", "db", at="8s")


@pytest.mark.parametrize(
    ("datacenter", "failure", "remark"),
    [
        (SPREAD | QUORUM, cut("h*"), "reset: h1, h2, by their watchdogs"),
        (QUORUM, fault(), ""),
        (PROTECTED, GUEST_CRASH, "no takeover: fault tolerance mirrors a guest's crash"),
        (UNPROTECTED, GUEST_CRASH, ""),
    ],
)
def test_the_answer_has_causes_that_no_vm_waited_for(tmp_path, datacenter, failure, remark):
    why = answer_of(failure_of(written(tmp_path, datacenter, "3s", faults=[failure]))).why
    told = [str(it)[: len(remark)] for it in why if it.label in ("reset", "no takeover")]
    assert told == ([remark] if remark else [])
