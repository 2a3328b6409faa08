"""Hosts that are added and removed while a simulated datacenter runs."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter, Host
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.run import run
from fusion.errors import InvalidInput, NotFound, Refused
from tests.support.library_tour import FILE

SMALL: dict[str, Any] = {key: value for key, value in FILE.items() if key != "storage"}
GIB = 2**30


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(SMALL) as found:
        yield found


def remove(host: Host) -> None:
    host.enter_maintenance()
    host.remove()


def names(dc: Datacenter) -> list[str]:
    return [host.name for host in dc.hosts]


@pytest.mark.parametrize("more", [{}, {"hosts_per_process": 2}, {"vrm": {"standby": True}}])
def test_an_added_host_takes_a_vm_crashes_and_is_resumed_and_replayed(
    more: dict[str, Any], tmp_path: Path
) -> None:
    with Datacenter.simulate(SMALL | more) as dc:
        host, vm = dc.hosts.add("new", memory="96GiB", rack="rack-9"), dc.vms["web-2"]
        assert (host.state, host.details().installed_memory_bytes) == ("normal", 96 * GIB)
        vm.migrate(to=host)
        dc.run(10)
        assert dc.net.trace("web-1", "web-2", port=80).reached
        with dc.fault("host_crash", "ne*"):
            dc.wait_until(lambda: vm.state == "running" and vm.host != "new")
        dc.wait_until(lambda: host.state == "normal")
        vm.migrate(to=host)
        remove(dc.hosts["cna-1"])
        dc.run(5)
        dc.write_run(tmp_path / "run")
        digest, state = dc.digest, dc.save_state(tmp_path / "state")
    outcome = run(read_manifest(tmp_path / "run").request)
    assert (outcome.digest, outcome.violations, outcome.failure) == (digest, (), None)
    about = json.loads((tmp_path / "run" / "picture.json").read_text())["about"]
    assert about["hosts"] == ["cna-1", "cna-2", "cna-3", "new"]
    assert about["racks"][about["rack"][3]] == "rack-9"
    with Datacenter.simulate(state) as dc:
        assert names(dc) == ["cna-2", "cna-3", "new"]
        assert (dc.vms["web-2"].state, dc.vms["web-2"].host) == ("running", "new")
        assert dc.hosts.add("cna-1").state == "normal"
        dc.vms["web-2"].migrate(to="cna-1")


def test_a_removed_host_is_gone_and_its_name_is_free(dc: Datacenter) -> None:
    host = dc.hosts["cna-2"]
    remove(host)
    assert dc.clusters[dc.hosts["cna-1"].cluster].hosts == len(dc.status().hosts) == 2
    for use in (host.crash, host.on, host.remove, lambda: dc.vms["web-1"].migrate(to="cna-2")):
        with pytest.raises(NotFound):
            use()
    with pytest.raises((NotFound, InvalidInput)):
        dc.fault("host_hang", "cna-2")
    again = dc.hosts.add("cna-2", cores=12, boot="20s")
    assert (again.incarnation, again.details().cores_per_socket) == (2, 12)
    assert dc.tasks.to_dicts()[-1]["kind"] == "host.add"
    dc.vms["web-1"].migrate(to=again)
    dc.run(30)


def test_the_end_of_a_crash_does_not_bring_a_removed_host_back(dc: Datacenter) -> None:
    host = dc.hosts["cna-3"]
    host.enter_maintenance()
    with dc.fault("host_crash", host):
        dc.wait_until(lambda: "host.dead" in dc.alarms)
        host.remove()
    dc.run(30)
    assert names(dc) == ["cna-1", "cna-2"]
    assert "host.dead" not in dc.alarms


@pytest.mark.parametrize("after_s", [0.0, 0.002, 0.5, 5.0])
def test_orders_survive_a_crash_of_the_vrm(dc: Datacenter, after_s: float) -> None:
    def crash() -> None:
        dc.run(after_s)
        with dc.fault("vrm_crash"):
            dc.run(5)
        dc.run(5)

    task = dc.hosts.add("new", boot=10, wait=False)
    crash()
    assert (task.wait().status, dc.hosts["new"].state) == ("succeeded", "normal")
    dc.hosts["new"].enter_maintenance()
    task = dc.hosts["new"].remove(wait=False)
    crash()
    assert (task.wait().status, len(dc.hosts)) == ("succeeded", 3)


def test_a_host_that_crashes_while_it_is_added_stays(dc: Datacenter) -> None:
    task = dc.hosts.add("new", boot=30, wait=False)
    dc.run(10)
    dc.hosts["new"].crash()
    dc.wait_until(lambda: task.status == "failed")
    assert dc.hosts["new"].on().status == "succeeded"


@pytest.mark.parametrize(
    ("name", "given", "sentence"),
    [
        ("cna-1", {}, "host cna-1 already exists"),
        ("vrm", {}, "another datacenter component"),
        ("a/b", {}, "is not a valid name"),
        ("new", {"rack": "a b"}, "rack: 'a b' is not a valid name"),
        ("new", {"cluster": "none"}, "cluster 'none' not found"),
        ("new", {"like": "cna-9"}, "host 'cna-9' not found"),
        ("new", {"cores": True}, "cores: True is not a whole number"),
        ("new", {"cores": 1, "sockets": 1}, "leaves none of"),
        ("new", {"memory": "1GiB"}, "leaves none of"),
        ("new", {"memory": 64}, "did you mean 64GiB"),
        ("new", {"mhz": float("nan")}, "mhz: "),
        ("new", {"cores": 7, "sockets": 1, "numa_nodes": 2}, "divided evenly"),
    ],
)
def test_a_refused_addition_changes_nothing(
    dc: Datacenter, name: str, given: dict[str, Any], sentence: str
) -> None:
    with pytest.raises((InvalidInput, NotFound, Refused), match=sentence):
        dc.hosts.add(name, **given)
    assert len(dc.hosts) == 3


def test_a_dead_host_is_replaced(dc: Datacenter) -> None:
    host = dc.hosts[next(iter(dc.vms)).host]
    with dc.fault("host_crash", host):
        with pytest.raises(Refused):
            host.remove()
        dc.wait_until(lambda: all(vm.state == "running" and vm.host != host for vm in dc.vms))
        host.remove()
    assert host not in dc.hosts
    assert dc.hosts.add(host.name).state == "normal"


def test_a_removal_needs_maintenance_and_no_rule_about_the_host(dc: Datacenter) -> None:
    host = dc.hosts["cna-3"]
    with pytest.raises(Refused, match="is not in maintenance"):
        host.remove()
    host.enter_maintenance()
    rule = dc.drs.rules.add("licence", vms="web-*", should_not_run_on=host)
    with pytest.raises(Refused, match="remove that rule first"):
        host.remove()
    rule.remove()
    host.remove()
    remove(dc.hosts["cna-2"])
    with pytest.raises(Refused, match="is the last host"):
        dc.hosts["cna-1"].remove()


def test_a_removal_keeps_pins_and_the_reserve_for_failures() -> None:
    pinned = {**SMALL["vms"][0], "name": "pinned", "count": 1, "pinned_to": "cna-3", "start": False}
    clusters = [{"name": "c", "admission": {"policy": "slots", "tolerated_hosts": 1}}]
    with Datacenter.simulate(SMALL | {"vms": [*SMALL["vms"], pinned], "clusters": clusters}) as dc:
        for name in ("cna-2", "cna-3"):
            dc.hosts[name].enter_maintenance()
        with pytest.raises(Refused, match="pinned to host cna-3"):
            dc.hosts["cna-3"].remove()
        with pytest.raises(Refused, match="would not have enough failover capacity left"):
            dc.hosts["cna-2"].remove()
        dc.hosts.add("new")
        dc.hosts["cna-2"].remove()


def test_a_packed_host_returns_only_as_it_was() -> None:
    with Datacenter.simulate(SMALL | {"hosts_per_process": 3}) as dc:
        remove(dc.hosts["cna-2"])
        with pytest.raises(Refused, match="add it with the same settings"):
            dc.hosts.add("cna-2", cores=12)
        assert dc.hosts.add("cna-2").state == "normal"


def test_balancing_uses_an_added_host(dc: Datacenter) -> None:
    dc.drs.set(dc.hosts["cna-1"].cluster, automation="automatic")
    dc.run("2m")
    dc.hosts.add("new")
    dc.drs.rules.add("there", vms="web-3", must_run_on="new")
    dc.wait_until(lambda: dc.vms["web-3"].host == "new", timeout="15m")
