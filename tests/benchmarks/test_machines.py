"""Cost of a datacenter on three machines, and the times in which faults reach them."""

import os
import time
from collections import Counter
from statistics import median

import pytest

from tests.support.launches.live_launch import becomes
from tests.support.launches.machines import FUSION, PYTHON, ROOT, ray_machines
from tests.support.launches.spread import (
    FILE,
    STORAGE,
    column,
    condition,
    done,
    host_on,
    launch,
    pid_on,
    told,
    wait_until_healthy,
)

WATCHED_S = 30.0

FIFTY = """
datacenter: spread
heartbeat: {interval: 1s, misses: 10}
storage: {lease: 30s}
hosts: [{name: "cna-{:02d}", count: 50, cores: 16, mhz: 2600, memory: 128GiB}]
vms:
  - {name: "web-{:03d}", count: 200, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 2s}
  - {name: mover, vcpus: 2, mhz: 2000, memory: 8GiB, boot: 2s, initial_host: cna-02}
"""

#: Prints the seconds that each fault takes to begin, without the start of a command.
INJECT = """
import asyncio, sys, time
from cluster.api.operations import faults
from cluster.api.worlds.remote import opened
from cluster.live.run.run_state import find
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.schedule import Fault

async def main(host):
    async with opened(find(None)) as connection:
        for kind, parameters in (("partition", LinkCut()), ("host_hang", None)) * 12:
            began_s = time.perf_counter()
            started = await faults.inject(
                connection, Fault(FaultKind(kind), 0.0, 0.0, (host,), parameters)
            )
            print(kind, time.perf_counter() - began_s)
            await faults.heal(connection, started.name)
            await asyncio.sleep(0.5)

asyncio.run(main(sys.argv[1]))
"""


def used_s(machines) -> Counter[str]:
    """Return the processor time of all living processes of the machines, by their names."""
    found = Counter()
    for machine in machines:
        for line in machine.run("sh", "-c", "cat /proc/[0-9]*/stat").stdout.splitlines():
            name, _, rest = line.partition("(")[2].rpartition(") ")
            found[name] += sum(map(int, rest.split()[11:13])) / os.sysconf("SC_CLK_TCK")
    return found


def timed(work, *arguments) -> float:
    began_s = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - began_s


def test_fifty_hosts(tmp_path):
    with ray_machines(tmp_path) as machines:
        head = machines[0]
        (head.folder / "spread.yaml").write_text(FIFTY)
        began_s, command = time.perf_counter(), ("up", "spread.yaml", "--ray-address=auto")
        ran = head.run(*FUSION, *command, "--detach", within_s=900)
        assert ran.returncode == 0, ran.stderr
        up_s = time.perf_counter() - began_s
        assert set(column(head, "state", "vm", "list")) == {"running"}
        time.sleep(10)
        before_s = used_s(machines)
        time.sleep(WATCHED_S)
        spent_s = used_s(machines) - before_s
        moves = [("vm", "migrate", "mover", "--to", host) for host in ("cna-03", "cna-02") * 3]
        migration_s = median(timed(done, head, *words) for words in moves)
    idle = spent_s.total() / WATCHED_S
    print(f"\nup in {up_s:.0f} s, idle {idle:.2f} cores, migration {migration_s:.2f} s")
    print(", ".join(f"{name} {took_s / WATCHED_S:.3f}" for name, took_s in spent_s.most_common(8)))


@pytest.mark.parametrize("storage", STORAGE)
def test_times_of_faults(tmp_path, storage):
    with ray_machines(tmp_path) as (head, typing, far):
        launch(head, FILE + STORAGE[storage])
        wait_until_healthy(head)
        host, taken_s = host_on(far), {}
        ran = typing.run(PYTHON, "-c", INJECT, host)
        assert ran.returncode == 0, ran.stderr
        for kind, seconds in map(str.split, ran.stdout.splitlines()):
            taken_s.setdefault(f"{kind} confirmed", []).append(float(seconds))

        def until(wanted):
            return timed(becomes, lambda: condition(far, pid), wanted, 60)

        pid, hang = pid_on(far, host), ("chaos", "inject", "host_hang", host)
        for title, end in (("is killed", None), ("loses its machine", typing.unplug)):
            with typing.start(*FUSION, *hang, "--for=1h") as owner:
                until("stopped")
                (end or owner.kill)()
                taken_s[f"a hang ends after its owner {title}"] = [until("running")]
                owner.kill()
        typing.plug_back()
        wait_until_healthy(head)
        done(head, *hang)
        taken_s["'host crash' of a hung host"] = [timed(done, head, "host", "crash", host)]
        assert condition(far, pid) == "dead"
    for title, found in taken_s.items():
        print(f"\n{storage}: {title}: {median(found):.2f} s, at most {max(found):.2f} s", end="")


def test_a_thousand_hosts_lose_a_machine(tmp_path):
    """A client on each of 2,000 VMs checks what was acknowledged."""
    text = (ROOT / "cluster/files/scenarios/thousand.yaml").read_text()
    text += 'clients: [{vms: ["db-{:04d}"], every: 20s, durability: disk}]\n'
    with ray_machines(tmp_path) as (head, _, far):
        launch(head, text, "--speed=0.5")

        def placed():
            vms = told(head, "vm", "list").get("vms", ())
            return Counter((vm["state"], vm["host"] in lost) for vm in vms)

        def lost_hosts():
            hosts = told(head, "host", "list")["hosts"]
            return {host["name"] for host in hosts if host["state"] != "normal"}

        assert not (lost := lost_hosts())
        assert placed() == {("running", False): 10_000}
        becomes(lambda: min(column(head, "answered", "client", "list"), default=0) > 0, True, 300)
        far.lose()
        began_s = time.perf_counter()
        becomes(lambda: len(lost_hosts()), 250, 300)
        lost = lost_hosts()
        becomes(placed, {("running", False): 10_000}, 900)
        took_s = time.perf_counter() - began_s
        assert column(head, "lost", "client", "list", "--verify") == [0] * 2000
    print(f"\nall 10,000 VMs run {took_s:.0f} s after the loss of 250 hosts, at speed 0.5")
