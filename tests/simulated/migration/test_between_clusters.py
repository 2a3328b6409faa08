"""A VM migrates to another cluster, and follows the settings of that one from then on."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import Any
from urllib.request import urlopen

import pytest

from cluster import Datacenter
from cluster.files.datacenter import load
from cluster.files.datacenter.states.description import describe
from fusion.errors import Refused


def estate(old: dict | None = None, new: dict | None = None, **keys: Any) -> dict[str, Any]:
    host = {"count": 2, "cores": 8, "memory": "16GiB"}
    vm = {"cluster": "old", "vcpus": 1, "memory": "1GiB", "boot": "1s"}
    return {
        "clusters": [{"name": "old", **(old or {})}, {"name": "new", **(new or {})}],
        "hosts": [
            {"name": "a{}", "cluster": "old", "cpu_generation": "Skylake", **host},
            {"name": "b{}", "cluster": "new", "cpu_generation": "Ice Lake", **host},
        ],
        "vms": [
            {**vm, "name": "web-1", "initial_host": "a1", **keys.pop("web", {})},
            {**vm, "name": "web-2", "initial_host": "a2", **keys.pop("other", {})},
        ],
        **keys,
    }


def apart(strength: str, vms: Any = ("web-1", "web-2")) -> dict[str, Any]:
    return {
        "rules": [{"name": "spread", "kind": "keep-apart", "vms": [*vms], "strength": strength}]
    }


def place(dc: Datacenter, vm: str = "web-1") -> tuple[str, str, str]:
    row = next(it for it in dc.vms.to_dicts() if it["name"] == vm)
    return row["cluster"], row["host"], row["state"]


def test_the_new_cluster_restarts_the_vm_also_after_a_saved_state(tmp_path):
    with Datacenter.simulate(estate({"ha": False}, {"memory_overcommit": True})) as dc:
        dc.vms["web-1"].migrate("b1")
        assert place(dc) == ("new", "b1", "running")
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        dc.fault("host_crash", place(dc)[1])
        dc.run("60s")
        assert place(dc) == ("new", "b2", "running")


@pytest.mark.parametrize(
    ("file", "says"),
    [
        (estate(apart("must")), "rule spread"),
        (
            estate(new={"admission": {"policy": "spare-hosts", "hosts": ["b1"]}}),
            "reserved for failovers",
        ),
        (
            estate(
                new={"admission": {"policy": "percentage", "cpu": 75, "memory": 75}},
                web={"memory": "10GiB"},
            ),
            "failover capacity",
        ),
        (estate(new={"cpu_baseline": "Haswell"}), "cluster new's baseline"),
    ],
)
def test_a_refusal_names_the_obstacle(file, says):
    with Datacenter.simulate(file) as dc:
        assert not dc.vms["web-1"].migrate("b1", dry_run=True).passed
        with pytest.raises(Refused, match=says):
            dc.vms["web-1"].migrate("b1")
        assert place(dc) == ("old", "a1", "running")


def mixed() -> dict[str, Any]:
    """Return the same hosts in one cluster."""
    file = estate()
    file["hosts"][1]["cluster"] = "old"
    return file | {"clusters": [{"name": "old"}]}


@pytest.mark.parametrize(
    ("file", "can_return"),
    [(estate(), False), (estate(new={"cpu_baseline": "Skylake"}), True), (mixed(), False)],
)
def test_the_way_back_is_open_until_the_vm_is_powered_on_with_newer_cpus(file, can_return):
    with Datacenter.simulate(file) as dc:
        vm = dc.vms["web-1"]
        vm.migrate("b1")
        dc.fault("vrm_crash", duration="1s")
        dc.run("10s")
        vm.migrate("a1")
        vm.migrate("b1")
        dc.fault("host_crash", "a*")
        vm.stop()
        dc.run("10s")
        vm.start()
        checks = {it.name: it.passed for it in vm.migrate("a1", dry_run=True).checks}
        assert checks["cpu-model"] == can_return


def test_a_vm_keeps_its_cpu_features_while_it_is_hibernated():
    with Datacenter.simulate(estate()) as dc:
        vm = dc.vms["web-1"]
        vm.migrate("b1")
        vm.hibernate()
        vm.start()
        vm.migrate("a1")
        assert place(dc) == ("old", "a1", "running")


def test_only_a_vm_that_started_on_older_cpus_finds_a_host_with_them():
    file = mixed()
    file["hosts"][1]["count"], file["vms"][1]["initial_host"] = 1, "b1"
    with Datacenter.simulate(file) as dc:
        dc.vms["web-1"].migrate("b1")
        assert dc.vms["web-1"].migrate(dry_run=True).passed
        assert not dc.vms["web-2"].migrate(dry_run=True).passed


def test_a_should_rule_stays_behind_with_a_warning():
    with Datacenter.simulate(estate(apart("should"))) as dc:
        plan = dc.vms["web-1"].migrate("b1", dry_run=True)
        assert plan.passed
        assert "rule spread" in plan.checks[1].reason
        assert dc.vms["web-1"].migrate("b1").reason == plan.checks[1].reason


def test_the_file_of_a_state_has_no_rule_about_a_vm_that_has_left(tmp_path):
    (file := tmp_path / "dc.yaml").write_text(json.dumps(estate(apart("should"))))
    state = load(str(file))
    first, second = state.vms
    moved = replace(first, spec=first.spec.in_cluster(state.clusters[1]), initial_host="b1")
    described = describe(replace(state, vms=(moved, second))).expand()
    assert [vm.spec.cluster for vm in described.vms] == ["new", "old"]
    assert not described.clusters[0].rules


def test_the_rules_of_the_new_cluster_count_vms_that_are_arriving():
    rule = apart("must", ["web-*"])
    with Datacenter.simulate(estate(rule, rule)) as dc:
        first = dc.vms["web-1"].migrate("b1", wait=False)
        assert not dc.vms["web-2"].migrate("b1", dry_run=True).passed
        first.wait()
        assert not dc.vms["web-2"].migrate("b1", dry_run=True).passed
        dc.vms["web-2"].migrate("b2")


def test_admission_control_counts_vms_that_are_arriving():
    size = {"memory": "5GiB"}
    file = estate(
        new={"admission": {"policy": "percentage", "cpu": 75, "memory": 75}}, web=size, other=size
    )
    with Datacenter.simulate(file) as dc:
        assert dc.vms["web-2"].migrate("b2", dry_run=True).passed
        dc.vms["web-1"].migrate("b1", wait=False)
        dc.run("100ms")
        assert not dc.vms["web-2"].migrate("b2", dry_run=True).passed


def test_a_protected_vm_gets_its_standby_in_the_new_cluster():
    with Datacenter.simulate(estate(web={"fault_tolerance": True})) as dc:
        dc.run("20s")
        dc.vms["web-1"].migrate("b1")
        dc.run("20s")
        dc.fault("host_crash", "b1")
        dc.run("5s")
        assert place(dc) == ("new", "b2", "running")


def test_replicated_disks_move_and_get_their_copy_in_the_new_cluster():
    local = {"name": "ssd", "hosts": "*", "capacity": "100GiB", "replication": "1m"}
    volumes = {"volumes": [{"size": "1GiB", "datastore": "ssd"}]}
    file = estate(web=volumes, other=volumes, storage={"local": [local]})
    with Datacenter.simulate(file) as dc:
        dc.run("70s", skip_quiet=True)
        assert not dc.vms["web-1"].migrate("b1", dry_run=True).passed
        dc.vms["web-1"].migrate("b1", with_disks=True)
        dc.run("130s", skip_quiet=True)
        dc.fault("host_crash", "b1")
        dc.run("60s")
        assert place(dc) == ("new", "b2", "running")


SLOW = {"migration": {"overhead": "10m"}}


def test_drs_and_metrics_work_while_a_vm_leaves():
    with Datacenter.simulate(estate(SLOW | {"drs": True})) as dc:
        dc.vms["web-1"].migrate("b1", wait=False)
        dc.run("2s")
        dc.drs.run("old")
        assert not dc.drs.history("old")
        with urlopen(dc.serve_metrics().url) as page:
            assert re.search(rb'tolerates_host_loss\{.*cluster="old".*\} 1', page.read())
        assert place(dc)[:2] == ("old", "a1")


def test_a_rolling_plan_counts_a_vm_in_the_cluster_that_it_joins():
    with Datacenter.simulate(estate(SLOW)) as dc:
        dc.vms["web-2"].stop("force")
        dc.vms["web-1"].migrate("b1", wait=False)
        dc.run("2s")
        old, new = (dc.hosts.roll_maintenance(cluster=it, dry_run=True) for it in ("old", "new"))
        assert (old.passed, old.migrations, new.passed) == (True, 0, True)
        assert new.migrations > 0


def test_power_management_keeps_the_host_on_which_a_vm_arrives():
    power = {"power_management": {"automation": "automatic", "aggressiveness": 9, "least_hosts": 1}}
    file = estate(SLOW, power | {"drs": {"interval": "15s"}, "ha": False})
    file["hosts"][1]["count"] = 3
    with Datacenter.simulate(file) as dc:
        dc.vms["web-1"].migrate("b3", wait=False)
        dc.run("5m")
        chosen = {it.host for it in dc.drs.history("new")}
        assert chosen
        assert "b3" not in chosen


def test_a_vm_that_arrives_gives_way_to_a_restart():
    large = {"memory": "10GiB"}
    file = estate(SLOW, web=large, other=large | {"cluster": "new", "initial_host": "b2"})
    with Datacenter.simulate(file) as dc:
        dc.vms["web-1"].migrate("b1", wait=False)
        dc.run("2s")
        dc.fault("host_crash", "b2")
        dc.run("30s")
        assert (place(dc), place(dc, "web-2")) == (
            ("old", "a1", "running"),
            ("new", "b1", "running"),
        )
