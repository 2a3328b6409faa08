"""Faults that are typed on one machine reach the processes of all others."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster.live.run.fault_registry import FaultRegistry
from fusion.chaos.faults.kinds import FaultKind, FaultMechanism
from tests.support.launches.live_launch import becomes, eventually
from tests.support.launches.machines import DISK, FUSION, PYTHON, Machine, ray_machines
from tests.support.launches.spread import (
    FAULTS,
    FILE,
    LISTEN,
    PATIENCE_S,
    STORAGE,
    assert_nothing_remains,
    column,
    condition,
    done,
    folder_on,
    host_on,
    launch,
    pid_on,
    state_on,
    told,
    wait_until_healthy,
)
from tests.support.plugins.seeded_tests import rest_at_night

pytestmark = [pytest.mark.live, pytest.mark.timeout(600)]

ISOLATION = """
question: Do all VMs stay where they are while a host is cut off?
datacenter: spread.yaml
settle: 1s
duration: 45s
faults: [{{kind: partition, at: 1s, lasts: 40s, targets: [{host}]}}]
expectations: [failovers == 0]
"""
SLOW_ADDED_HOST = """
question: Are all writes kept while the added host is slow?
settle: 1s
duration: 5s
faults: [{kind: slow_host, at: 1s, lasts: 3s, targets: [cna-09], percent: 10}]
expectations: [lost_durable_entries == 0]
"""


@pytest.fixture(scope="module", params=rest_at_night(reversed(STORAGE)))
def cluster(request, tmp_path_factory) -> Iterator[list[Machine]]:
    """Return Ray's head, which has launched the datacenter and has its supervisor, and two more."""
    with ray_machines(tmp_path_factory.mktemp("machines")) as machines:
        launch(machines[0], FILE + STORAGE[request.param], "--libvirt")
        yield machines


@pytest.fixture
def healthy(cluster):
    wait_until_healthy(cluster[0])
    assert column(cluster[0], "id", "chaos", "status") == []
    return cluster


def test_an_experiment_that_must_fail_does_so(healthy):
    head, far = healthy[0], healthy[2]
    (head.folder / "cut.yaml").write_text(ISOLATION.format(host=host_on(far)))
    ran = head.fusion("chaos", "run", "cut.yaml", "--world=live", "--ray-address=auto", "--json")
    report = json.loads(ran.stdout)
    assert host_on(far) in column(head, "from_host", "failover", "list")
    # A machine that is too busy for its heartbeats rightly prevents a verdict.
    is_busy = "A machine was overloaded" in report["why"]
    assert (ran.returncode, report["verdict"]) == ((3, "inconclusive") if is_busy else (1, "fail"))


def test_each_kind_of_fault_of_one_site_is_tried():
    tried = {words.split()[0] for words in FAULTS} | {"node_loss", "vrm_node_loss"}
    tried.add("disk_loss")  # in test_pools.py
    assert tried == {kind for kind in FaultKind if kind.spec.mechanism is not FaultMechanism.SITE}


@pytest.mark.parametrize("words", rest_at_night(FAULTS, 5), ids=lambda words: words.split()[0])
def test_a_fault_acts_on_another_machine(healthy, words):
    typing, far = healthy[1], healthy[2]
    if "_node_" in words and not state_on(far)["nodes"]:
        pytest.skip("needs a standby")
    ran = typing.fusion("chaos", "inject", *words.replace("HOST", host_on(far)).split(), "--json")
    done(far, "chaos", "heal")
    assert (ran.returncode, ran.stderr) == (0, "")  # it would warn of a target without an effect
    assert json.loads(ran.stdout)["acting"]


def test_a_physical_switch_fails_on_all_machines(healthy):
    name = told(healthy[1], "chaos", "inject", "switch_down", "r1")["id"]
    for machine in healthy:
        assert host_on(machine) in FaultRegistry(folder_on(machine)).applied_by(name)

    def alarmed():
        rows = told(healthy[0], "alarm", "list").get("alarms", ())
        return {row["host"] for row in rows if row["name"] == "host.uplink"}

    becomes(alarmed, set(map(host_on, healthy)), PATIENCE_S)
    done(healthy[2], "chaos", "heal")


def test_a_node_of_a_pair_loses_its_disk_on_its_machine(healthy):
    if not state_on(healthy[0])["nodes"]:
        pytest.skip("needs a standby")
    standby = ({"vrm-1", "vrm-2"} - {state_on(healthy[0])["active_nodes"]["vrm"]}).pop()
    (far,) = (machine for machine in healthy if pid_on(machine, standby))
    assert told(healthy[0], "chaos", "inject", "vrm_node_loss", standby)["acting"]
    assert not (folder_on(far) / standby).exists()
    done(healthy[0], "chaos", "heal")


def test_faults_from_two_machines_are_in_one_list(healthy):
    def inject(machine, target):
        return told(machine, "chaos", "inject", "slow_host", host_on(target), "--percent=10")["id"]

    with ThreadPoolExecutor() as threads:
        names = list(threads.map(inject, healthy[:2], healthy[1:]))
    assert len(set(names)) == 2
    for machine in healthy:
        assert sorted(column(machine, "id", "chaos", "status")) == sorted(names)
    assert sorted(column(healthy[2], "id", "chaos", "heal")) == sorted(names)


def test_a_hang_ends_with_its_owner(healthy):
    typing, far = healthy[1], healthy[2]
    pid = pid_on(far, host_on(far))
    with typing.start(*FUSION, "chaos", "inject", "host_hang", host_on(far), "--for=1h") as owner:
        becomes(lambda: condition(far, pid), "stopped", PATIENCE_S)
        owner.kill()
    becomes(lambda: condition(far, pid), "running")
    assert "left behind by a killed command" in done(healthy[0], "chaos", "status")


@pytest.mark.parametrize("killed", ["relay", "supervisor"])
def test_a_hang_is_healed_after_the_death_of_a_process_that_has_passed_it_on(healthy, killed):
    head, typing, far = healthy
    pid = pid_on(far, host_on(far))
    first = told(typing, "chaos", "inject", "host_hang", host_on(far))["id"]
    machine, name = (
        (far, f"relay@{far.address}") if killed == "relay" else (head, "supervisor@head")
    )
    machine.run("kill", "-9", str(pid_on(machine, name)))
    typing.fusion("chaos", "heal")  # it fails if their restart takes long, and acts all the same
    becomes(lambda: condition(far, pid), "running", PATIENCE_S)
    second = eventually(
        "faults begin again",
        lambda: told(typing, "chaos", "inject", "slow_host", host_on(head), "--percent=1"),
        PATIENCE_S,
    )
    assert column(head, "id", "chaos", "heal") == [second["id"]] != [first]


@pytest.mark.nightly
def test_without_the_supervisor_nothing_begins_and_a_hang_is_healed_on_its_machine(healthy):
    head, typing, far = healthy
    pid, supervisor = pid_on(far, host_on(far)), str(pid_on(head, "supervisor@head"))
    done(typing, "chaos", "inject", "host_hang", host_on(far))
    head.run("kill", "-STOP", supervisor)
    try:
        refused = typing.fusion("chaos", "inject", "partition", host_on(typing))
        healed = far.fusion("chaos", "heal")
        becomes(lambda: condition(far, pid), "running")
    finally:
        head.run("kill", "-CONT", supervisor)
    assert (refused.returncode, "supervisor" in refused.stderr) == (2, True), refused.stderr
    assert (healed.returncode, typing.address in healed.stderr) == (1, True), healed.stderr
    becomes(lambda: told(head, "chaos", "status"), {"faults": []}, PATIENCE_S)


def test_a_hung_host_ends_when_it_loses_its_power(healthy):
    head, far = healthy[0], healthy[2]
    host = host_on(far)
    pid = pid_on(far, host)
    hang = told(head, "chaos", "inject", "host_hang", host)
    done(head, "host", "crash", host)
    assert condition(far, pid) == "dead"
    done(head, "chaos", "heal", hang["id"])
    becomes(lambda: told(head, "host", "show", host).get("state"), "faulty", PATIENCE_S)
    assert told(head, "chaos", "heal")["crashed_hosts"] == [{"name": host, "failure": ""}]
    becomes(lambda: told(head, "host", "show", host).get("state"), "normal", PATIENCE_S)


def test_powering_a_crashed_host_on_ends_its_fault(healthy):
    head, host = healthy[0], host_on(healthy[2])
    done(head, "host", "crash", host)
    done(head, "host", "on", host)
    becomes(lambda: told(healthy[2], "chaos", "status"), {"faults": []}, PATIENCE_S)


def test_any_machine_collects_and_repeats_all(healthy):
    typing = healthy[1]
    done(healthy[2], "chaos", "inject", "slow_host", host_on(healthy[0]), "--percent=1", "--for=1s")
    # The replay comes first, so that the bundle has all events that it has seen.
    typing.fusion("replay", "spread", "--out", f"{DISK}/replay")
    done(typing, "collect", "--out", f"{DISK}/bundle")
    bundle = typing.folder / "bundle"
    logs = {file.stem for file in bundle.glob("logs/*.jsonl")}
    assert {*map(host_on, healthy), "gateway", "supervisor@head"} <= logs
    events = (bundle / "state/vrm/events.jsonl").read_text().splitlines()
    faults = (bundle / "state/faults.jsonl").read_text().splitlines()
    assert len(faults) == len(list(folder_on(healthy[0]).glob("book/healed-faults/*.json"))) > 0
    token = (folder_on(typing) / "run-token").read_bytes()
    assert not [it for it in bundle.rglob("*") if it.is_file() and token in it.read_bytes()]
    changes = json.loads((typing.folder / "replay/manifest.json").read_text())["changes"]
    repeated = Counter(it["add"][0]["kind"] for it in changes if "add" in it)
    injected = Counter(json.loads(line)["kind"] for line in faults)
    assert injected <= repeated
    # Deaths without a fault are repeated too: 'host crash', and takeovers on a busy machine.
    seen = Counter(json.loads(line)["kind"] for line in events)
    deaths = Counter(host_crash=seen["host.disconnected"], vrm_crash=seen["vrm.restarted"])
    assert repeated - injected <= deaths


def test_the_address_of_libvirt_names_its_machine(healthy):
    far = healthy[2]
    shown = [it.fusion("host", "show", host_on(far), "--libvirt") for it in (healthy[0], far)]
    assert [far.address in each.stderr for each in shown] == [True, False]
    assert shown[0].stdout == shown[1].stdout != ""


def test_the_machine_of_a_host_is_shown_and_has_its_black_box(healthy):
    head, typing, far = healthy
    host = host_on(far)
    assert told(typing, "status")["machines"][host] == far.address
    assert far.address in done(typing, "host", "show", host)
    assert head.address in typing.fusion("console").stderr
    found = told(typing, "host", "black-box", host, "--source=file")
    assert (len(found["boxes"]) > 0, found["missing"]) == (True, [])


def test_an_experiment_finds_the_running_datacenter_without_its_file(healthy):
    typing, far = healthy[1:]
    (typing.folder / "cut.yaml").write_text(ISOLATION.format(host=host_on(far)))
    plan = done(typing, "chaos", "run", "cut.yaml", "--world=live", "-d", "spread", "--dry-run")
    assert host_on(far) in plan


def test_a_host_is_added_only_if_all_machines_have_its_ports(healthy):
    head, typing, far = healthy
    port = 1 + max(int(at.rpartition(":")[2]) for at in state_on(head)["routes"])
    with far.start(PYTHON, "-c", LISTEN, str(port + 1), str(port + 2)) as taker:
        assert taker.stdout.readline() == "\n"
        refused = typing.fusion("host", "add", "cna-09")
    assert (refused.returncode, far.address in refused.stderr) == (2, True), refused.stderr
    assert "cna-09" not in column(head, "name", "host", "list")

    done(typing, "host", "add", "cna-09")
    used = [int(at.rpartition(":")[2]) for at in state_on(head)["addresses"].values()]
    assert min(used) >= 20000, "Ray's workers can take lower ports"
    done(far, "vm", "migrate", "db-01", "--to", "cna-09")
    assert told(far, "chaos", "inject", "host_hang", "cna-09")["acting"]
    done(head, "chaos", "heal")
    (far.folder / "slow.yaml").write_text(SLOW_ADDED_HOST)
    ran = far.fusion(
        "chaos", "run", "slow.yaml", "--world=live", "-d", "spread", "--report=out", "--verbose"
    )
    assert "--datacenter spread" in ran.stdout, ran.stderr
    (fault,) = json.loads((far.folder / "out/report.json").read_text())["run"]["faults"]
    assert (fault["targets"], fault["observed"]) == (["cna-09"], True)


def test_a_silent_machine_is_named_and_its_faults_end(healthy):
    head, staying, unplugged = healthy
    host, pid = host_on(unplugged), pid_on(staying, host_on(staying))
    hang = ("chaos", "inject", "host_hang", host_on(staying), "--for=1h")
    with unplugged.start(*FUSION, *hang) as owner:
        becomes(lambda: condition(staying, pid), "stopped", PATIENCE_S)
        unplugged.unplug()
        becomes(lambda: condition(staying, pid), "running")
        refused = head.fusion("chaos", "inject", "partition", host)
        unplugged.plug_back()
        owner.kill()
    assert (refused.returncode, unplugged.address in refused.stderr) == (2, True), refused.stderr
    becomes(lambda: {each.fusion("status").stderr for each in healthy}, {""}, PATIENCE_S)
    assert column(head, "id", "chaos", "status") == []


def test_the_node_of_another_machine_is_lost_but_never_that_of_the_supervisor(healthy):
    head, typing, far = healthy
    refused = typing.fusion("chaos", "inject", "node_loss", host_on(head))
    assert (refused.returncode, "node with the supervisor" in refused.stderr) == (2, True)
    host = host_on(far)
    assert told(typing, "chaos", "inject", "node_loss", host)["acting"]
    becomes(lambda: far.run("pgrep", "-x", "raylet").stdout, "")
    becomes(lambda: told(head, "host", "show", host).get("state"), "faulty", PATIENCE_S)
    done(head, "chaos", "heal")
    becomes(lambda: told(head, "host", "show", host).get("state"), "normal", PATIENCE_S)
    assert pid_on(head, host) or pid_on(typing, host)


def test_it_can_be_repeated_after_its_end_without_the_machine_of_the_vrm(cluster):
    head, typing = cluster[:2]
    done(typing, "down")
    assert_nothing_remains([head, typing])
    for machine in (head, typing):
        repeated = machine.fusion("replay", "spread")
        assert repeated.returncode in (0, 1), repeated.stderr
        assert " faults" in repeated.stdout + repeated.stderr
