"""Machines and their relays fail while a command needs them, and the command says so."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator

import pytest

from cluster.live.run.site_record import site_record
from tests.support.launches.live_launch import becomes, eventually
from tests.support.launches.machines import FUSION, Machine, ray_machines
from tests.support.launches.spread import (
    FILE,
    PATIENCE_S,
    STORAGE,
    assert_nothing_remains,
    column,
    done,
    folder_on,
    launch,
    pid_on,
    told,
    wait_until_healthy,
)

pytestmark = [pytest.mark.live, pytest.mark.nightly, pytest.mark.timeout(900)]

#: It passes, unless a machine fails.
HARMLESS = """
question: Are all writes kept while a host is slow?
datacenter: spread.yaml
settle: 1s
duration: 25s
faults: [{kind: slow_host, at: 1s, lasts: 20s, targets: [cna-01], percent: 10}]
expectations: [lost_durable_entries == 0]
"""


@pytest.fixture
def cluster(tmp_path) -> Iterator[list[Machine]]:
    with ray_machines(tmp_path) as machines:
        yield machines


def end_ray_node(machine, signal):
    relay = str(pid_on(machine, f"relay@{machine.address}"))
    machine.run("kill", signal, machine.run("ps", "-o", "ppid=", "-p", relay).stdout.strip())


@pytest.mark.parametrize("failure", ["unplugged", "leaves Ray"])
def test_an_experiment_in_which_a_machine_fails_is_inconclusive(cluster, failure):
    typing, _, far = cluster
    (typing.folder / "spread.yaml").write_text(FILE + STORAGE["plain"])
    (typing.folder / "slow.yaml").write_text(HARMLESS)
    options = ("--world=live", "--ray-address=auto", "--report=out")
    with typing.start(*FUSION, "chaos", "run", "slow.yaml", *options) as running:
        faults = "fusion/spread/run-*/faults/fault-*.applied-*"
        eventually("the fault", lambda: list(far.folder.glob(faults)), 2 * PATIENCE_S)
        if failure == "unplugged":
            far.unplug()
        else:
            end_ray_node(far, "-TERM")
        output = running.stdout.read()
    report = json.loads((typing.folder / "out/report.json").read_text())
    assert (running.returncode, report["verdict"]) == (3, "inconclusive"), output
    assert f"machine {far.address} wasn't responding" in report["why"]
    assert_nothing_remains(cluster[:2])


def test_a_launcher_fails_with_the_ray_node_that_has_the_vrm(cluster):
    head, launching, other = cluster
    (launching.folder / "spread.yaml").write_text(FILE + STORAGE["plain"])
    with launching.start(*FUSION, "up", "spread.yaml", "--ray-address=auto") as running:
        assert any("is up after" in line for line in running.stdout)
        end_ray_node(launching, "-KILL")
        output = running.stdout.read()
    assert (running.returncode, "exited unexpectedly" in output) == (1, True), output
    becomes(lambda: list(head.folder.glob("fusion/*/run.json")), [], PATIENCE_S)
    assert_nothing_remains([head, launching, other])


def test_a_datacenter_is_kept_from_copies_if_a_relay_ends_after_the_roles(cluster):
    head, launching, keeping = cluster
    launch(launching, FILE + STORAGE["plain"])
    wait_until_healthy(head)
    done(head, "vm", "create", "late")
    stores, own = folder_on(launching), folder_on(keeping)
    (own / "halt-requested").touch()  # as the command does before it copies
    becomes((own / "halt-requested").exists, False, PATIENCE_S)
    launching.run("kill", "-9", str(pid_on(launching, f"relay@{launching.address}")))
    failed = keeping.fusion("down", "--keep")
    assert (failed.returncode, f"{own.name}/copies" in failed.stderr) == (1, True), failed.stderr

    shutil.copytree(stores, own / "copies" / launching.address)
    done(keeping, "down", "--keep")
    done(keeping, "up", "spread", "--resume", "--detach")
    assert "late" in column(keeping, "name", "vm", "list")


def test_all_machines_know_the_second_site_and_its_line(cluster):
    head, launching, other = cluster
    sites = "second_site: {name: second, delay: 5ms}\nsite_groups: [{name: all, vms: db-*}]\n"
    launch(launching, FILE + STORAGE["standby"] + sites)
    for machine in cluster:
        line = site_record(folder_on(machine))
        assert (line.other, line.delay_s) == ("second", 0.005)
    refused = other.fusion("down", "spread", "--keep")
    assert (refused.returncode, "second site" in refused.stderr) == (2, True), refused.stderr

    def other_answers():
        return set(column(head, "other_answers", "site", "status", "-d", "spread"))

    assert other_answers() == {True}
    done(other, "chaos", "inject", "site_partition", "spread", "-d", "spread")
    becomes(other_answers, {False}, PATIENCE_S)
    done(head, "chaos", "heal", "-d", "spread")
    becomes(other_answers, {True}, PATIENCE_S)
    assert told(other, "chaos", "inject", "site_loss", "second", "-d", "spread")["acting"]
    done(head, "chaos", "heal", "-d", "spread")
    done(other, "down")
    assert_nothing_remains(cluster)
