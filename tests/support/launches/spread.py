"""A datacenter called ``spread`` on the machines of a test, as its operators see it."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tests.support.launches.live_launch import becomes
from tests.support.launches.machines import DISK, Machine

#: Ray and the restarts of processes are slow on a busy machine.
PATIENCE_S = 150.0

#: Ray declares a lost machine dead after 20 s, in place of a minute.
HASTY = {"RAY_health_check_period_ms": "1000", "RAY_health_check_timeout_ms": "3000"}

#: Program that takes ports until its input ends.
LISTEN = """
import socket, sys
servers = [socket.create_server(("", int(port))) for port in sys.argv[1:]]
print(flush=True)
sys.stdin.read()
"""

#: Each of three machines has one host.
FILE = """
datacenter: spread
platform: none
heartbeat: {interval: 2s, misses: 5}
hosts:
  - name: "cna-{:02d}"
    count: 3
    rack: r1
    cores: 8
    mhz: 2600
    memory: 64GiB
    nics: [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 10Gbit/s}]
networks: {}
vms:
  - name: "db-{:02d}"
    count: 3
    vcpus: 1
    mhz: 2000
    memory: 2GiB
    boot: 1s
    initial_host: [cna-01, cna-02, cna-03]
clients:
  - {vms: ["db-{:02d}"], every: 1s, durability: disk}
"""
STORAGE = {
    "plain": "storage: {lease: 15s}\n",
    "standby": "vrm: {standby: true}\nstorage: {standby: true, lease: 15s}\n",
}
#: Words of ``fusion chaos inject`` for each kind of fault. One of each sort comes first.
FAULTS = (
    "slow_host HOST --percent=50",
    "clock_offset HOST --offset=5s",
    "uplink_down HOST.eth0",
    "host_hang HOST",
    "host_crash HOST",
    "gateway_crash",
    "vrm_hang",
    "vrm_crash",
    "full_datastore ds-1",
    "closed_port db-01",
    "guest_crash db-01",
    "power_off HOST",
    "reboot HOST",
    "lost_limits HOST",
    "array_crash san-1",
    "array_hang san-1",
    "gateway_hang",
    "partition HOST",
    "slow_link HOST --latency=20ms",
    "lossy_link HOST --loss=5%",
    "mtu_mismatch HOST --plane=migration",
    "bandwidth HOST --bandwidth=10Mbit/s",
    "flapping HOST --down=1s --up=5s",
    "uplink_flapping HOST.eth0 --down=1s --up=5s",
    "slow_uplink HOST.eth0 --percent=50",
    "switch_down r1",
    "late_ports HOST --delay=1s",
    "wrong_vlan db-02",
    "blocked_clients db-03",
    "load_burst db-* --percent=50",
    "guest_memory_hog db-* --rate=10MiB/s",
    "guest_network_hog db-* --rate=80Mbit/s",
    "guest_hang db-03",
    "vrm_node_crash vrm-1",
    "vrm_node_hang vrm-2",
    "array_node_crash san-1-a",
    "array_node_hang san-1-b",
    "array_node_loss san-1-a",
)


def launch(machine: Machine, text: str, *options: str) -> str:
    """Launch the datacenter of a file with ``text``, and return the notes of the command."""
    (machine.folder / "spread.yaml").write_text(text)
    return done(machine, "up", f"{DISK}/spread.yaml", "--detach", "--ray-address=auto", *options)


def done(machine: Machine, *words: str) -> str:
    """Run a command that has to succeed, and return all its output."""
    ended = machine.fusion(*words)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout + ended.stderr


def told(machine: Machine, *words: str) -> dict[str, Any]:
    """Return the document of a command, or an empty one if it fails."""
    ended = machine.fusion(*words, "--json")
    print(ended.stderr, end="")
    return json.loads(ended.stdout) if ended.returncode == 0 else {}


def column(machine: Machine, key: str, *words: str) -> list[Any]:
    rows = (rows for rows in told(machine, *words).values() if isinstance(rows, list))
    return [row[key] for row in next(rows, [])]


def state_on(machine: Machine) -> dict[str, Any]:
    return json.loads((machine.folder / "fusion" / "spread" / "run.json").read_text())


def folder_on(machine: Machine) -> Path:
    """Return the folder of the run, as it is seen from outside."""
    return machine.folder / Path(state_on(machine)["folder"]).relative_to(DISK)


def pid_on(machine: Machine, name: str) -> int | None:
    """Return the pid of a process that the relay of ``machine`` has on record."""
    state = state_on(machine)
    found = (each for each in (state["launcher"], *state["processes"]) if each["what"] == name)
    return next((each["pid"] for each in found), None)


def host_on(machine: Machine) -> str:
    """Return the first host that has a process on ``machine``."""
    names = (each["what"] for each in state_on(machine)["processes"])
    return min(name for name in names if name.startswith("cna-"))


def condition(machine: Machine, pid: int | None) -> str:
    """Return whether a process of ``machine`` is running, stopped or dead."""
    letter = machine.run("ps", "-o", "stat=", "-p", str(pid)).stdout.strip()[:1]
    return {"": "dead", "Z": "dead", "T": "stopped"}.get(letter, "running")


def wait_until_healthy(machine: Machine) -> None:
    def states() -> set[str]:
        status = told(machine, "status")
        return {each["state"] for each in (*status.get("hosts", ()), *status.get("vms", ()))}

    becomes(states, {"normal", "running"}, PATIENCE_S, every_s=1.0)
    for pair in ("vrm", "array") if state_on(machine)["nodes"] else ():
        roles = ["active", "standby"]
        becomes(lambda it=pair: sorted(column(machine, "role", it, "status")), roles, PATIENCE_S)


def assert_nothing_remains(machines: Sequence[Machine]) -> None:
    for machine in machines:
        ours = "ray::.*Actor|cluster[.]console"
        becomes(lambda it=machine, ours=ours: it.run("pgrep", "-af", ours).stdout, "", PATIENCE_S)
        assert list(machine.folder.glob("fusion/*/run.json")) == []
