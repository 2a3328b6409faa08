"""Remedies for orders that meet an obstacle, and for a failure during maintenance."""

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import advice_for, candidates_for
from cluster.tools.remedies.trial import TrialOutcome, try_candidate
from fusion.chaos.experiment.evidence import NO_CONTROL
from tests.cluster.tools.remedies.experiments import fault, hosts, type_in, vm, written

TWO = {"hosts": [hosts(2)], "vms": [vm("db", "h1"), vm("web", "h2")]}
RULES = [
    {"name": "apart", "kind": "keep-apart", "vms": ["db", "web"]},
    {"name": "anywhere", "kind": "vms-to-hosts", "vms": "db", "hosts": "h*"},
]
APART = TWO | {"clusters": [{"name": "c", "rules": RULES}]}
MIXED = [hosts(1, cpu_generation="icelake"), hosts(1, first=2, cpu_generation="haswell")]
ROLL = {
    "faults": [],
    "orders": [{"at": 1, "do": "host maintenance roll h1"}],
    "expectations": ["orders_s <= 25s"],
}
DURING = {"orders": [{"at": 1, "enter_maintenance": "h2"}], "faults": [fault(at="6s")]}


def pool(like, members):
    entry = {"name": "p", "like": like, "hosts": members, "disks": "1TiB", "stall": "2s"}
    return {"storage": {"pools": [entry]}}


CASES = {
    "rule": (APART, ROLL, 'rule apart relaxed to "should"'),
    "rule against a restart": (APART, {}, 'rule apart relaxed to "should"'),
    "room": (TWO | {"vms": [vm("db", "h1", 20), vm("web", "h2", 20)]}, ROLL, "one more host"),
    "quorum": (
        TWO | {"clusters": [{"name": "c", "quorum": {"watchdog": "5s"}}]},
        ROLL,
        "a witness (arbiter)",
    ),
    "CPUs": (TWO | {"hosts": MIXED}, ROLL, "a CPU baseline"),
    "none in service": ({"hosts": [hosts(2)]}, DURING, "one more host"),
    "only host": ({"hosts": [hosts(1)]}, {}, "one more host"),
    "vsan": (pool("vsan", "h*"), DURING, "a pool of 5 hosts with 3 copies"),
    "ceph": (pool("ceph", ["h1", "h2", "h3"]), DURING, "a pool of 5 hosts with 4 copies"),
}


@pytest.mark.parametrize("has_base", [pytest.param(False, marks=pytest.mark.nightly), True])
@pytest.mark.parametrize("name", CASES)
def test_the_first_candidate_passes_with_its_lines(tmp_path, name, has_base):
    datacenter, keys, title = CASES[name]
    loaded = written(tmp_path, datacenter, **keys)
    if has_base:
        (tmp_path / "site.yaml").rename(tmp_path / "base.yaml")
        loaded = written(tmp_path, "base: base.yaml", **keys)
    evidence = carry_out(loaded, control=NO_CONTROL)
    candidate = candidates_for(loaded, evidence)[0]
    trial = try_candidate(candidate, loaded, evidence)
    assert (candidate.title, trial.outcome, trial.why) == (title, TrialOutcome.PASSED, "")
    type_in(candidate.lines, tmp_path / "site.yaml", tmp_path / "test.yaml")
    assert load(loaded.source).datacenter == candidate.loaded.datacenter


@pytest.mark.parametrize("rolled", ["h1,h2", "h1 h2", "h*", "--cluster full"])
def test_only_the_cluster_of_a_roll_gets_a_host(tmp_path, rolled):
    datacenter = {
        "clusters": [{"name": "idle"}, {"name": "full"}],
        "hosts": [hosts(2, name="spare{}", cluster="idle"), hosts(2, cluster="full")],
        "vms": [vm("db", "h1", 20, cluster="full"), vm("web", "h2", 20, cluster="full")],
    }
    orders = [{"at": 1, "do": f"host maintenance roll {rolled}"}]
    loaded = written(tmp_path, datacenter, **ROLL | {"orders": orders})
    candidate = candidates_for(loaded, carry_out(loaded, control=NO_CONTROL))[0]
    clusters = [host.cluster for host in candidate.loaded.datacenter.hosts]
    assert (clusters.count("idle"), clusters.count("full")) == (2, 3)


REBOOT_DB = {"at": 1, "do": "vm reboot db"}
#: Orders and faults after which ``web`` gives up, and whether a later autostart would help.
MISSED_NEEDS = {
    "reboot": ([REBOOT_DB, {"at": 3, "do": "vm reboot web"}], [], False),
    "start": (
        [{"at": 0, "do": "vm stop web"}, REBOOT_DB, {"at": 4, "do": "vm start web"}],
        [],
        False,
    ),
    "autostart": ([REBOOT_DB], [fault(targets="h2", lasts="2s")], True),
}


@pytest.mark.parametrize("name", MISSED_NEEDS)
def test_a_delay_is_advised_only_for_an_autostart(tmp_path, name):
    orders, faults, helps = MISSED_NEEDS[name]
    usual = {"ha": False, "autostart": True, "shutdown": "1s"}
    vms = [
        vm("db", "h1", boot="25s", **usual),
        vm("web", "h2", boot_needs="db", boot_needs_timeout="2s", **usual),
    ]
    datacenter = {"vms": vms, "services": [{"name": "app", "needs": [{"all": "web"}]}]}
    loaded = written(tmp_path, datacenter, "5s", orders=orders, faults=faults, duration="60s")
    evidence = carry_out(loaded, control=NO_CONTROL)
    _, advice = advice_for(evidence, loaded.datacenter)
    titles = [candidate.title for candidate in candidates_for(loaded, evidence)]
    assert ("autostart_delay" in advice, "a delayed autostart" in titles) == (helps, helps)
    assert ("boot_needs_timeout" in advice) == (not helps)
