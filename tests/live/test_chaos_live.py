"""Faults and experiments in a live datacenter."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.cli.chaos.launch import carry_out_live, client_entries
from cluster.cli.chaos.live_options import LiveOptions
from cluster.cli.terminal.exits import ExitCode
from cluster.files import datacenter as datacenter_file
from cluster.live.chaos.injector import LiveInjector
from cluster.live.network.network import LiveNetwork
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.process_table import alive
from cluster.tools.chaos.file import load
from cluster.tools.chaos.live.experiment import carry_out, difference
from cluster.tools.chaos.runner import ignore_progress, never_interrupted
from fusion.chaos.experiment.evidence import Evidence, Judgement, Run, World
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.launches.live_launch import (
    Launched,
    assert_nothing_is_left,
    becomes,
    brought_up,
    eventually,
)
from tests.support.library_tour.faults import tour

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

ROOT = str(Path(__file__).parents[2])

SLOW_HOST = """
question: Are all writes kept while a host is slow?
datacenter: small.yaml
settle: 1s
duration: 6s
faults: [{kind: slow_host, at: 1s, lasts: 4s, targets: [cna-01], percent: 10}]
expectations: [lost_entries == 0]
"""

FILE = """
datacenter: small
heartbeat: {interval: 500ms, misses: 4}
tick: 500ms
storage: {lease: 5s, renewal: 1s}
hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB,
     migration_network: 2Gbit/s}
vms:
  - {name: "web-{:02d}", count: 3, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s,
     memory_profile: database}
clients:
  - {vms: all, every: 500ms, time_limit: 1s}
"""

BOOT_S = 1.0

EXPERIMENT = """
question: What do clients see of a host that stands still?
datacenter: small.yaml
settle: 1s
duration: 15s
faults:
  - {name: hung, kind: host_hang, at: 1s, lasts: 8s, targets: cna-02}
hypotheses:
  - {name: all hosts serve, that: hosts_normal == 3, when: edge}
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
  - {name: two hosts serve, that: hosts_normal >= 2, when: continuous}
expectations:
  - alarm_s of host.dead <= 30s
  - lost_durable_entries == 0
  - violations == 0
"""

FOLLOWING = """
question: Do faults follow the VMs that they strike?
datacenter: small.yaml
settle: 1s
duration: 27s
orders: [{at: 1s, migrate: web-01}]
faults:
  - {name: on-the-way, kind: guest_crash, at: 3s, targets: web-01}
  - {name: burst, kind: load_burst, at: 8s, lasts: 17s, targets: web-02, percent: 30}
  - {name: plug, kind: host_crash, at: 10s, lasts: 8s, targets: {host_of: web-02}}
  - {name: while-lost, kind: guest_crash, at: 12s, targets: web-02}
hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
"""

#: Hangs a host and is killed before it can end the fault.
KILLED_RUNNER = """
import asyncio, os, signal
from cluster.live.chaos.injector import LiveInjector
from cluster.live.network.network import LiveNetwork
from cluster.live.run.run_state import find
from fusion.chaos.faults.schedule import Fault, FaultKind

async def play():
    run = find()
    injector = LiveInjector(run, LiveNetwork(run.addresses.__getitem__))
    await injector.inject(Fault(FaultKind.HOST_HANG, 0.0, 600.0, ("cna-03",)))
    os.kill(os.getpid(), signal.SIGKILL)

asyncio.run(play())
"""


def small(folder: Path) -> str:
    file = folder / "small.yaml"
    file.write_text(FILE, encoding="utf-8")
    return str(file)


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder = tmp_path_factory.mktemp("chaos")
    with brought_up(folder, small(folder)) as up:
        yield up


def with_injector[T](up: Launched, play: Callable[[LiveInjector], Awaitable[T]]) -> T:
    async def session() -> T:
        run = up.state
        network = LiveNetwork(run.addresses.__getitem__)
        try:
            return await play(LiveInjector(run, network))
        finally:
            await network.close()

    return asyncio.run(session())


@pytest.fixture(autouse=True)
def own_home(up: Launched, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(up.home))


@pytest.mark.processes
def test_an_experiment_is_carried_out_in_the_datacenter_that_runs(up: Launched) -> None:
    file = up.home.parent / "hang.yaml"
    file.write_text(EXPERIMENT, encoding="utf-8")
    launcher = up.state.launcher
    evidence = carry_out_live(
        load(str(file)),
        LiveOptions(),
        watcher=ignore_progress,
        interrupted=never_interrupted,
    )
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    assert evidence.world is World.LIVE
    (struck,) = evidence.run.faults
    assert struck.observed
    assert struck.unhealed == ""
    assert evidence.run.violations == ()
    assert "disconnected" in {span.state for span in evidence.run.states if span.entity == "cna-02"}
    assert evidence.control.faults == ()
    assert up.state.launcher == launcher


@pytest.mark.processes
def test_an_experiment_whose_fault_another_command_heals_does_not_pass(up: Launched) -> None:
    file = up.home.parent / "slow.yaml"
    file.write_text(SLOW_HOST, encoding="utf-8")
    records = FaultRegistry(Path(up.state.folder))

    def heal_early(progress):
        if any(health.acting for health in progress.faults.values()):
            for written in records.faults():
                records.remove(written.name)

    evidence = carry_out_live(
        load(str(file)), LiveOptions(), watcher=heal_early, interrupted=never_interrupted
    )
    (struck,) = evidence.run.faults
    assert (struck.observed, evidence.verdict.judgement) == (True, Judgement.INCONCLUSIVE)
    assert "healed by another command" in evidence.verdict.why


@pytest.mark.processes
def test_an_experiment_names_the_faults_of_others_that_it_meets(up: Launched) -> None:
    file = up.home.parent / "slow.yaml"
    file.write_text(SLOW_HOST, encoding="utf-8")
    crashes = []

    def crash_once(progress):
        if progress.faults and not crashes:
            command = [sys.executable, "-m", "cluster.cli.entry", "host", "crash", "cna-03"]
            crashes.append(subprocess.run(command, check=True, cwd=ROOT))

    def experiment(watcher=ignore_progress):
        evidence = carry_out_live(
            load(str(file)), LiveOptions(), watcher=watcher, interrupted=never_interrupted
        )
        assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
        return evidence

    during = experiment(crash_once)
    (met,) = during.run.foreign_faults
    assert (met.kind, met.targets, met.began_s > 0) == ("host_crash", ("cna-03",), True)
    assert during.control.foreign_faults == ()

    afterwards = experiment()
    (lasting,) = afterwards.control.foreign_faults
    assert (lasting.targets, lasting.began_s < 0) == (("cna-03",), True)
    assert afterwards.run.faults == ()
    with Datacenter.connect() as datacenter:
        datacenter.hosts["cna-03"].on()


@pytest.mark.processes
def test_with_drs_the_faults_meet_a_datacenter_that_no_control_has_changed(tmp_path) -> None:
    (tmp_path / "small.yaml").write_text(FILE.replace("small", "balanced"))
    (tmp_path / "slow.yaml").write_text(SLOW_HOST + "clusters: [{name: default, drs: true}]")
    evidence = carry_out_live(
        load(str(tmp_path / "slow.yaml")),
        LiveOptions(),
        watcher=ignore_progress,
        interrupted=never_interrupted,
    )
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    runs = sorted(Path(os.environ["FUSION_HOME"]).glob("balanced/run-*"))
    assert [FaultRegistry(run).is_used() for run in runs] == [False, True]


@pytest.mark.processes
def test_faults_follow_vms_that_migrate_and_fail_over(up: Launched) -> None:
    file = up.home.parent / "following.yaml"
    file.write_text(FOLLOWING, encoding="utf-8")

    async def play(injector: LiveInjector) -> Evidence:
        control = Run((), {})  # measured by the test above; here it would take half of the time
        return await carry_out(
            load(str(file)),
            up.state,
            injector,
            control=control,
            watcher=ignore_progress,
            interrupted=never_interrupted,
        )

    evidence = with_injector(up, play)
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    faults = {fault.name: fault for fault in evidence.run.faults}
    assert all(fault.observed and not fault.missed for fault in faults.values())
    (moved,) = evidence.run.migrations
    assert moved.began_s < faults["on-the-way"].began_s < moved.ended_s
    lost = next(each for each in evidence.run.recoveries if each.vm == "web-02")
    placed_s = lost.began_s + sum(spent_s for phase, spent_s in lost.phases if phase != "boot")
    assert faults["while-lost"].ended_s > placed_s, "it waited until the guest worked again"
    gaps_s = {client.vm: client.longest_gap_s or 0.0 for client in evidence.run.clients}
    assert gaps_s["web-01"] >= BOOT_S
    assert gaps_s["web-02"] >= 2 * BOOT_S


@pytest.mark.processes
def test_a_crashed_host_is_dead_until_it_is_healed(up: Launched) -> None:
    before = up.pid_of("cna-01")
    (victim,) = (each for each in up.state.processes if each.what == "cna-01")

    async def play(injector: LiveInjector) -> None:
        name = await injector.inject(Fault(FaultKind.HOST_CRASH, 0.0, 60.0, ("cna-01",)))
        assert not alive(victim)
        health = await injector.health(name)
        assert (health.acting, health.detail) == (True, "cna-01 lost power")
        await injector.heal(name)

    with_injector(up, play)
    assert up.pid_of("cna-01") != before
    becomes(up.host_states, ["normal"] * 3)


@pytest.mark.processes
def test_a_host_is_rebooted_and_another_powered_off(up: Launched) -> None:
    before = up.pid_of("cna-03")
    off = up.told("chaos", "inject", "power_off", "cna-01")
    assert (off["acting"], off["detail"]) == (True, "cna-01 lost power")
    rebooted = up.told("chaos", "inject", "reboot", "cna-03")
    assert (rebooted["acting"], rebooted["detail"]) == (True, "cna-03 rebooted")
    assert up.pid_of("cna-03") != before
    (listed,) = up.told("chaos", "status")["faults"]  # a reboot ends without healing
    assert listed["id"] == off["id"]
    up.told("chaos", "heal")
    becomes(up.host_states, ["normal"] * 3)


def test_a_slow_host_with_a_wrong_clock_serves_on(up: Launched) -> None:
    slow = up.told("chaos", "inject", "slow_host", "cna-02", "--percent", "75")
    wrong = up.told("chaos", "inject", "clock_offset", "cna-02", "--offset=-1h")
    assert slow["detail"] == "slow_host on cna-02 by 75 %"
    assert wrong["detail"] == "clock_offset on cna-02 by -3600 s"

    def capacity_mhz() -> float:
        url = up.state.metrics_urls["cna-02"]
        with urllib.request.urlopen(url, timeout=30) as answer:
            lines = answer.read().decode().splitlines()
        (line,) = (line for line in lines if line.startswith("fusion_host_cpu_capacity_mhz{"))
        return float(line.rpartition(" ")[2])

    def clock_events() -> list[str]:
        found = up.told("events", "--last", "0")["events"]
        return [event["message"] for event in found if event["kind"] == "host.clock"]

    built_mhz = up.hosts()["cna-02"].cpu_capacity_mhz
    becomes(capacity_mhz, built_mhz / 4)
    becomes(clock_events, ["host cna-02's clock is 3600 s behind"])
    assert up.host_states() == ["normal"] * 3
    up.told("chaos", "heal")
    becomes(capacity_mhz, built_mhz)


def test_a_host_is_cut_off_by_hand_and_found_again(up: Launched) -> None:
    told = up.told("chaos", "inject", "partition", "cna-02", "--peer", "vrm")
    assert told["acting"], told
    becomes(up.host_states, ["normal", "isolated", "normal"])  # it can still reach its storage
    (listed,) = up.told("chaos", "status")["faults"]
    assert (listed["id"], listed["owner_pid"], listed["acting"]) == (told["id"], None, True)
    (healed,) = up.told("chaos", "heal", told["id"])["healed"]
    assert healed["failure"] == ""
    becomes(up.host_states, ["normal"] * 3)
    assert up.told("chaos", "status") == {"faults": []}


def test_a_guest_that_crashes_by_hand_boots_again(up: Launched) -> None:
    becomes(up.vm_states, ["running"] * 3)  # HA may still be restarting them after another test
    told = up.told("chaos", "inject", "guest_crash", "web-01")
    host = up.told("vm", "show", "web-01")["host"]
    assert (told["acting"], told["detail"]) == (True, f"guest_crash on web-01 on {host}")
    up.told("chaos", "heal")
    becomes(lambda: up.told("vm", "show", "web-01")["state"], "running")


def test_nothing_befalls_the_guest_of_a_vm_that_is_stopped(up: Launched) -> None:
    up.told("vm", "stop", "web-01", "--mode", "force")
    refused = up.fusion("chaos", "inject", "guest_crash", "web-01")
    assert refused.returncode == 2
    assert "VM web-01 is stopped" in refused.stderr
    assert up.told("chaos", "status") == {"faults": []}
    up.told("vm", "start", "web-01")


def test_a_datastore_is_filled_by_hand_and_its_writers_are_held_until_it_is_healed(
    up: Launched,
) -> None:
    def room() -> list[bool]:
        return [
            each["allocated_bytes"] < each["capacity_bytes"]
            for each in up.told("datastore", "list")["datastores"]
        ]

    assert room() == [True]
    told = up.told("chaos", "inject", "full_datastore", "*")
    assert told["acting"], told
    becomes(room, [False])
    becomes(up.vm_states, ["paused"] * 3)
    up.told("chaos", "heal", told["id"])
    becomes(room, [True])
    becomes(up.vm_states, ["running"] * 3)


@pytest.mark.processes
def test_what_is_not_felt_as_an_outage_is_told_as_it_is(up: Launched) -> None:
    (array,) = {each["array"] for each in up.told("datastore", "list")["datastores"]}
    host = up.told("vm", "show", "web-01")["host"]
    gateway = up.pid_of("gateway")
    details = {}
    for words in (
        "guest_memory_hog web-01 --rate 100MiB/s",
        f"bandwidth {host} --peer {array} --plane storage --bandwidth 1Mbit/s",
        "flapping vrm --peer gateway --down 500ms --up 500ms",
        f"array_hang {array}",
        "gateway_crash gateway",
    ):
        told = up.told("chaos", "inject", *words.split())
        assert told["acting"], told
        details[told["kind"]] = told["detail"]
        (healed,) = up.told("chaos", "heal", told["id"])["healed"]
        assert healed["failure"] == ""
    assert details["guest_memory_hog"] == f"guest_memory_hog on web-01 on {host}"
    assert details["bandwidth"] == f"bandwidth on {host} to and from {array} on storage"
    assert details["flapping"] == "flapping on vrm to and from gateway"
    assert details["array_hang"] == f"{array} is hung"
    assert details["gateway_crash"].startswith("gateway ")
    assert up.pid_of("gateway") != gateway
    becomes(up.host_states, ["normal"] * 3)


def test_a_gateway_that_hangs_by_hand_is_shown_to_prometheus_and_serves_again(
    up: Launched,
) -> None:
    def page() -> str:
        with urllib.request.urlopen(up.state.metrics_urls["launcher"], timeout=30) as answer:
            text: str = answer.read().decode()
        return text

    hangs = 'fusion_experiment_running{datacenter="small",experiment="gateway_hang by hand"} 1.0'
    assert hangs not in page()
    told = up.told("chaos", "inject", "gateway_hang", "gateway")
    assert (told["acting"], told["detail"]) == (True, "gateway is hung")
    assert hangs in page()
    up.told("chaos", "heal", told["id"])
    assert hangs not in page()
    clients = up.told("client", "list")["clients"]
    answered = [each["answered"] for each in clients]
    assert len(answered) == 3

    def all_go_on() -> bool:
        now = [each["answered"] for each in up.told("client", "list")["clients"]]
        return all(later > before for later, before in zip(now, answered, strict=True))

    becomes(all_go_on, True)


@pytest.mark.processes
def test_the_library_has_the_outcomes_of_a_simulation(up: Launched, tmp_path: Path) -> None:
    with Datacenter.simulate(small(tmp_path)) as simulated:
        expected = tour(simulated)
    with Datacenter.connect("small") as dc:
        assert tour(dc) == expected
        with dc.fault("vrm_crash") as dead, dc.fault("slow_host", "cna-01", percent=5) as slow:
            assert (dead.detail, slow.acting) == ("vrm is dead", True)
        timed = dc.fault("slow_host", "cna-01", percent=5, duration="10m")
        assert timed.owner_pid == os.getpid()
    assert FaultRegistry(Path(up.state.folder)).faults() == []
    assert up.told("chaos", "inject", "slow_host", "cna-01", "--percent=5", "--for=2s")["acting"]
    assert FaultRegistry(Path(up.state.folder)).faults() == []


@pytest.mark.processes
def test_a_command_that_waits_heals_at_ctrl_c(up: Launched) -> None:
    command = [sys.executable, "-c", "from cluster.cli.entry import main; main()", "chaos"]
    environment = {**os.environ, "PYTHONPATH": ROOT}
    with subprocess.Popen(
        [*command, "inject", "host-hang", "cna-02", "--for", "10m"],
        stdout=subprocess.PIPE,
        env=environment,
        text=True,
    ) as waiting:
        assert waiting.stdout is not None
        assert "cna-02 is hung" in waiting.stdout.readline()
        (listed,) = up.told("chaos", "status")["faults"]
        assert listed["owner_pid"] == waiting.pid
        waiting.send_signal(signal.SIGINT)
        assert waiting.wait(60) == ExitCode.INTERRUPTED
    assert up.told("chaos", "status") == {"faults": []}
    becomes(up.host_states, ["normal"] * 3)


@pytest.mark.processes
def test_what_a_runner_left_that_was_killed_the_next_one_heals(up: Launched) -> None:
    runner = subprocess.run(
        [sys.executable, "-c", KILLED_RUNNER],
        env={**os.environ, "PYTHONPATH": ROOT},
        check=False,
        timeout=60,
    )
    assert runner.returncode == -signal.SIGKILL
    eventually("the VRM misses the host", lambda: up.host_states()[2] in ("disconnected", "faulty"))

    async def play(injector: LiveInjector) -> None:
        (left,) = injector.under_way()
        assert left.left_behind
        (healed,) = await injector.heal_left()
        assert (healed.name, healed.fault, healed.failure) == (left.name, left.fault, "")
        assert injector.under_way() == []

    with_injector(up, play)
    becomes(up.host_states, ["normal"] * 3)


@pytest.mark.processes
def test_a_shutdown_ends_what_hangs_too(up: Launched) -> None:
    up.told("chaos", "inject", "host_hang", "cna-01")
    last = up.state
    down = up.fusion("down")
    assert down.returncode == 0, down.stderr
    up.process.wait(60)
    assert_nothing_is_left(up, last)


@pytest.mark.processes
def test_another_datacenter_of_that_name_is_no_place_for_an_experiment(tmp_path: Path) -> None:
    wanted = datacenter_file.load(small(tmp_path))
    loaded = replace(load("one-host-of-eight-dies"), datacenter=wanted)
    assert difference(loaded, replace(wanted, seed=7, speed=2.0)) == ""
    assert difference(loaded, replace(wanted, clients=wanted.clients[1:])) == ""
    assert difference(loaded, replace(wanted, clients=())) == "clients"
    assert difference(loaded, replace(wanted, hosts=wanted.hosts[1:])) == "hosts"


@pytest.mark.processes
def test_clients_are_written_as_a_datacenter_file_has_them(tmp_path: Path) -> None:
    file = small(tmp_path)
    wanted = datacenter_file.load(file)
    assert len(wanted.clients) == 3
    clients = client_entries(wanted.clients)
    assert len(clients) == 1
    assert datacenter_file.load(file, replaced={"clients": []}).clients == ()
    assert datacenter_file.load(file, replaced={"clients": clients}).clients == wanted.clients
