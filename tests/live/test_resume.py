"""One datacenter with both pairs is kept through every kind of end, with real processes."""

from __future__ import annotations

import json
import os
import resource
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from cluster.live.run import processes, run_state
from cluster.live.run.process_table import gone
from cluster.system.machine import boot_identity
from tests.support.launches.live_launch import LAUNCH_S, SHUTDOWN_S, becomes, eventually

pytestmark = pytest.mark.live

SHOP = """
datacenter: shop
hosts_per_actor: 3
clusters: [{name: default, migration: {rate: {floor: 1Mbit/s, step: 1Mbit/s, ceiling: 1Mbit/s}}}]
vrm: {standby: true}
storage: {standby: true}
hosts:
  - {name: "cna-{}", count: 3, cores: 8, mhz: 2600, memory: 64GiB, boot: 5m}
vms:
  - &vm {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 256MiB, boot: 1s, shutdown: 1s}
  - {<<: *vm, name: plain, count: 1, ha: false}
  - {<<: *vm, name: stopped, count: 1}
  - {<<: *vm, name: paused, count: 1}
  - {<<: *vm, name: asleep, count: 1}
clients:
  - {vms: [web-1, plain], every: 200ms}
"""


class Shop:
    """Commands of an operator, each a process of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.home = folder, folder / "home"
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("RAY_")}
        self._variables = {**inherited, "FUSION_HOME": str(self.home)}

    def run(self, words: str, **options: Any) -> subprocess.CompletedProcess[str]:
        program = (sys.executable, "-c", "from cluster.cli.entry import main; main()")
        return subprocess.run(
            [*program, *words.split(), "--json"],
            cwd=self.folder,
            env=self._variables,
            capture_output=True,
            text=True,
            timeout=LAUNCH_S,
            check=False,
            **options,
        )

    def ask(self, words: str) -> Any:
        done = self.run(words)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    @property
    def state(self) -> run_state.RunState:
        return run_state.read(self.home / "shop" / "run.json")

    def places(self) -> dict[str, tuple[str, str | None]]:
        return {vm["name"]: (vm["state"], vm["host"]) for vm in self.ask("vm list")["vms"]}

    def complaints(self) -> list[str]:
        """Return the kinds of warnings and errors, from the last resume on."""
        events = self.ask("events --last 0")["events"]
        first = max(k for k, each in enumerate(events) if each["kind"] == "datacenter.resumed")
        return [each["kind"] for each in events[first:] if each["severity"] != "info"]

    def check_whole(self, places: dict[str, tuple[str, str | None]]) -> None:
        assert self.places() == places
        assert self.ask("failover list")["failovers"] == []
        clients = self.ask("client list --verify")["clients"]
        assert [each["lost"] for each in clients] == [0, 0]

    def files_of(self, state: str) -> dict[Path, bytes]:
        found = (self.home / "shop" / "states" / state).rglob("*")
        return {file: file.read_bytes() for file in found if file.is_file()}


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[Shop]:
    (tmp_path / "shop.yaml").write_text(SHOP)
    found = Shop(tmp_path)
    yield found
    found.run("down --if-running")


def limit_files() -> None:
    """Let writes beyond 64 KiB fail, as on a full disk."""
    resource.setrlimit(resource.RLIMIT_FSIZE, (64 << 10, 64 << 10))


def roles_of(nodes: list[dict[str, Any]]) -> list[str]:
    return sorted(node["role"] for node in nodes)


@pytest.mark.timeout(900)
def test_a_datacenter_is_kept_through_every_kind_of_end(shop: Shop) -> None:
    shop.ask("up shop.yaml --detach --libvirt")
    shop.ask("vm create mine --memory 256MiB --boot 1s")
    for order in ("stop stopped", "pause paused", "hibernate asleep", "snapshot create web-2 one"):
        shop.ask(f"vm {order}")
    places = shop.places()

    # A save under load, and one that fails.
    base = shop.ask("state save base")
    files = shop.files_of("base")
    failed = shop.run("state save base", preexec_fn=limit_files)
    assert (failed.returncode, "cannot be written" in failed.stderr) == (1, True)
    assert shop.files_of("base") == files
    eventually("time goes on", lambda: shop.ask("time")["now_s"] > base["at_s"] + 1)

    assert shop.ask("down --keep")["kept"].endswith("states/kept")
    _, kept = shop.ask("state list")["states"]
    files = shop.files_of("kept")
    first = shop.ask("up shop --resume --detach")
    assert (first["resumed_from"], first["resumed_at_s"]) == (kept["folder"], kept["at_s"])
    shop.check_whole(places)
    assert shop.complaints() == []
    assert shop.ask("time")["now_s"] > kept["at_s"]
    assert shop.state.libvirt is not None
    assert [each["name"] for each in shop.ask("vm snapshot list web-2")["snapshots"]] == ["one"]
    assert "resumed run cannot be replayed" in " ".join(shop.run("replay shop").stderr.split())

    # A shutdown of the machine sends SIGTERM.
    shop.ask("vm delete stopped")
    launcher = shop.state.launcher
    os.kill(launcher.pid, signal.SIGTERM)
    assert gone([launcher], SHUTDOWN_S)
    assert shop.ask("up --resume --detach")["resumed_from"] == first["folder"]
    later = {name: place for name, place in places.items() if name != "stopped"}
    shop.check_whole(later)
    assert shop.complaints() == []

    # A power failure during a migration.
    shop.ask("vm migrate web-1 --no-wait")
    eventually("the migration", lambda: shop.places()["web-1"][0] == "migrating")
    state = shop.state
    everything = [state.launcher, *processes.processes_of(state)]
    for process in everything:
        with suppress(ProcessLookupError):
            os.kill(process.pid, signal.SIGKILL)
    assert gone(everything, SHUTDOWN_S)
    record = shop.home / "shop" / "run.json"
    record.write_text(record.read_text().replace(boot_identity(), "an-earlier-boot"))
    assert "--resume" in shop.run("status").stderr
    assert "may be missing" in " ".join(shop.run("up shop.yaml --resume --detach").stderr.split())
    shop.check_whole(later)
    assert shop.complaints() == ["datacenter.resumed", "vm.migrate"]
    assert {task["status"] for task in shop.ask("task list")["tasks"]} == {"succeeded", "failed"}
    becomes(lambda: roles_of(shop.ask("vrm status")["nodes"]), ["active", "standby"])
    becomes(lambda: roles_of(shop.ask("array status")["nodes"]), ["active", "standby"])

    # The state is as it was, and so is a second launch from it.
    shop.ask("down")
    assert shop.ask("up shop --resume --state kept --detach")["resumed_at_s"] == kept["at_s"]
    shop.check_whole(places)
    assert shop.files_of("kept") == files
