"""The clusters that an experiment needs, and the reasons for which it runs whole."""

import pytest

from cluster.api.orders.table import COMMANDS
from fusion.cells.experiments import LOCAL_COMMANDS, LOCAL_WITHOUT_OPTIONS, part_for
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from tests.support.experiments.lab_experiments import fault
from tests.support.experiments.small_estate import (
    ESTATE,
    VMS,
    array,
    estate_experiment,
    hosts,
    vm,
)

CLIENTS = {"clients": [{"vms": "all", "every": "1s"}]}
SWITCH = {"networks": {}}
PRIMARY = {
    "vms": [*VMS, vm("sql-{}", "b", count=2)],
    "services": [*ESTATE["services"], {"name": "sql", "needs": [{"primary": "sql-*"}]}],
}


def part_of(folder, datacenter=None, **keys):
    loaded = estate_experiment(folder, datacenter, **keys)
    return part_for(loaded.experiment, loaded.datacenter)


def assert_needs(part, expected):
    """``expected`` has the letters of the clusters, or some words of the reason for the whole."""
    if " " in expected:
        assert expected in part.why_whole
        assert not part.left_out
    else:
        assert ("".join(part.clusters), part.why_whole) == (expected, "")
        assert sorted((*part.clusters, *part.left_out)) == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({}, "a"),
        ({"expectations": ["downtime_s of db <= 5s"]}, "ab"),
        ({"expectations": ["service_lost_s of sh* <= 5s", "errors of mail == 0"]}, "ac"),
        ({"hypotheses": [{"that": "vms_running of db == 1"}]}, "ab"),
        ({"aborts": ["vms_running of mail < 1"]}, "ac"),
        ({"live_expectations": ["rto_s <= 5s"]}, "a"),
        ({"expectations": ["errors of * == 0"]}, "involves all"),
        ({"expectations": ["downtime_s <= 5s"]}, "downtime_s doesn't refer to"),
        ({"expectations": ["errors == 0"]}, "errors doesn't refer to"),
        ({"expectations": ["downtime_s of shop <= 5s", "rto_s <= 5s"]}, "rto_s doesn't refer to"),
        ({"expectations": ["alarms of * == 0"]}, "alarms doesn't refer to"),
        ({"hypotheses": [{"that": "hosts_faulty == 0"}]}, "hosts_faulty doesn't refer to"),
        ({"aborts": ["vms_waiting > 2"]}, "vms_waiting doesn't refer to"),
        ({"expectations": []}, "no condition"),
        ({"random_faults": True}, "are random"),
    ],
)
def test_conditions(tmp_path, keys, expected):
    assert_needs(part_of(tmp_path, CLIENTS, **keys), expected)


@pytest.mark.parametrize(
    ("kind", "targets", "more", "expected"),
    [
        ("host_crash", "a1", {}, "a"),
        ("host_crash", "b*", {}, "ab"),
        ("host_crash", {"rack": "rack-c"}, {}, "ac"),
        ("host_crash", {"host_of": "mail"}, {}, "ac"),
        ("host_crash", {"leader_of": "sql"}, {}, "ab"),
        ("host_crash", "?1", {}, "involves all"),
        ("host_crash", {"host_of": "db", "rack": "rack-c"}, {}, "a target is outside"),
        ("host_crash", {"rack": "rack-a", "count": 1}, {}, "at random"),
        ("host_crash", {"rack": "rack-a", "share": "50%"}, {}, "at random"),
        ("node_loss", "a1", {}, "stops other hosts"),
        ("site_loss", None, {}, "stops other hosts"),
        ("vrm_crash", "vrm", {}, "involves all"),
        ("gateway_crash", "gateway", {}, "involves all"),
        ("guest_crash", "db", {}, "ab"),
        ("guest_crash", {"leader_of": "sql"}, {}, "ab"),
        ("array_crash", "san-1", {}, "ab"),
        ("array_crash", "san-2", {}, "ac"),
        ("array_crash", "spare", {}, "a"),
        ("full_datastore", "ds-b", {}, "ab"),
        ("full_datastore", "ds-x", {}, "a"),
        ("uplink_down", "b1.*", {}, "ab"),
        ("switch_down", "*", {}, "involves all"),
        ("partition", "a1", {}, "a"),
        ("partition", "a1", {"peers": "b2"}, "ab"),
        ("partition", "a1", {"peers": ["vrm", "gateway", "san-2"]}, "a"),
        ("partition", "vrm", {"peers": {"host_of": "db"}}, "ab"),
        ("partition", "a1", {"peers": {"role": "host", "count": 1}}, "at random"),
        ("partition", "a1", {"peers": "*"}, "involves all"),
        ("partition", "san-2", {}, "ac"),
        ("partition", "vrm", {}, "involves all"),
        ("partition", "vrm", {"peers": "san-2"}, "involves all"),
    ],
)
def test_faults(tmp_path, kind, targets, more, expected):
    faults = [fault(kind, "5s", targets, **more)]
    assert_needs(part_of(tmp_path, PRIMARY | SWITCH, faults=faults), expected)


@pytest.mark.parametrize(
    ("planned", "arrays"),
    [
        (fault("host_crash", "5s", "a1"), ()),
        (fault("array_crash", "5s", "spare"), ("spare",)),
        (fault("full_datastore", "5s", "ds-x"), ("spare",)),
        (fault("partition", "5s", "a1", peers={"role": "array"}), ("san-1", "san-2", "spare")),
    ],
)
def test_the_part_keeps_the_arrays_that_faults_name(tmp_path, planned, arrays):
    assert part_of(tmp_path, faults=[planned]) == EstatePart(("a",), ("b", "c"), arrays)


@pytest.mark.parametrize(
    ("order", "expected"),
    [
        ({"migrate": "db"}, "ab"),
        ({"do": "vm stop mail --force"}, "ac"),
        ({"enter_maintenance": {"host_of": "db"}}, "ab"),
        ({"power_off": "c2"}, "ac"),
        ({"do": "host maintenance roll --cluster b"}, "ab"),
        ({"do": "host maintenance roll c*"}, "ac"),
        ({"do": "host maintenance roll *"}, "involves all"),
        ({"migrate": {"role": "vm", "count": 1}}, "at random"),
        ({"do": "vm migrate db --to a2"}, "may affect"),
        ({"hibernate": "db"}, "may affect"),
        ({"do": "vm create new"}, "may affect"),
        ({"do": "vrm switch"}, "may affect"),
    ],
)
def test_orders(tmp_path, order, expected):
    assert_needs(part_of(tmp_path, orders=[{"at": "9s", **order}]), expected)


def test_each_command_for_hosts_or_vms_is_classified():
    """A new one runs whole. Add it here only if it can change what other clusters share."""
    crossing = {
        *("vm create", "vm clone", "vm set", "vm attach", "vm detach", "vm hibernate", "vm wake"),
        *("vm snapshot create", "vm snapshot restore", "vm snapshot delete"),
        *("host add", "host remove"),
    }
    commands = [name for name in COMMANDS if name.split()[0] in ("vm", "host", "ft")]
    assert sorted([*LOCAL_COMMANDS, *LOCAL_WITHOUT_OPTIONS, *crossing]) == sorted(commands)


@pytest.mark.parametrize(
    ("cluster", "keys", "expected"),
    [
        ("c", {}, "a"),
        ("a", {}, "a"),
        ("a", {"faults": [fault("host_crash", "5s", "a2")]}, "hits a VRM VM"),
        ("a", {"faults": [fault("host_crash", "5s", {"host_of": "vcenter"})]}, "hits a VRM VM"),
        ("a", {"faults": [fault("slow_host", "5s", "a2", percent=10)]}, "a"),
        ("c", {"faults": [fault("guest_crash", "5s", "vcenter")]}, "hits a VRM VM"),
        ("c", {"faults": [fault("array_crash", "5s", "san-2")]}, "hits a VRM VM"),
        ("c", {"faults": [fault("array_crash", "5s", "san-1")]}, "ab"),
        ("c", {"orders": [{"at": "9s", "do": "vm stop vcenter"}]}, "hits a VRM VM"),
    ],
)
def test_a_vm_of_the_vrm_matters_only_if_it_is_hit(tmp_path, cluster, keys, expected):
    managed = {"vrm": {"vms": ["vcenter"]}, "vms": [*VMS, vm("vcenter", cluster, 2)]}
    assert_needs(part_of(tmp_path, managed, **keys), expected)


@pytest.mark.parametrize(
    ("needs", "expected"),
    [
        (["db"], "ab"),
        (["db", "mail"], "linked by services"),
    ],
)
def test_coupled_clusters_stay_together(tmp_path, needs, expected):
    shop = {"name": "shop", "needs": [{"any": "web-*"}, *({"all": name} for name in needs)]}
    assert_needs(part_of(tmp_path, {"services": [shop]}), expected)


def test_a_single_cluster_needs_no_explanation(tmp_path):
    alone = {
        "clusters": [{"name": "a"}],
        "hosts": [hosts("a")],
        "vms": VMS[:1],
        "storage": {"arrays": [array("san-1", "a")]},
    }
    assert part_of(tmp_path, alone) == WHOLE
