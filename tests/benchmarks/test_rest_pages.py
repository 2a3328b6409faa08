"""Processor time of the VRM and of the REST interface for pages of VMs, without that when idle."""

from __future__ import annotations

import time
from collections.abc import Callable
from itertools import cycle, islice
from pathlib import Path
from typing import NamedTuple

from tests.benchmarks.https_client import Client
from tests.benchmarks.launched import Measured, launched

VMS, ROWS = 1_000, 100
PAGES, IDLE_S = 3_000, 15.0
REQUIRED_MS = 1.5
PROCESSES = "vrm", "api"

#: Each VM has a port with an address, as pages show it.
_FILE = f"""
datacenter: pages
heartbeat: {{interval: 1s, misses: 10}}
hosts_per_actor: 50
hosts:
  - {{name: "cna-{{:02d}}", count: 50, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}}
networks:
  port_groups: [{{name: default, subnet: all}}]
  subnets: [{{name: all, vlan: 10, network: 10.0.0.0/16}}]
vms:
  - name: "web-{{:04d}}"
    count: {VMS}
    vcpus: 1
    mhz: 2000
    memory: 2GiB
    workload: {{kind: sine, mean: 20, amplitude: 10, period: 10m, phase: spread}}
"""


def test_pages_read_in_turn(tmp_path: Path) -> None:
    file = tmp_path / "pages.yaml"
    file.write_text(_FILE, encoding="utf-8")
    with launched(str(file), "--api") as measured:
        idle = used_by(measured, lambda: time.sleep(IDLE_S))
        client = Client(measured.state)
        print()
        for what, query in (("pages", ""), ("pages with the use of VMs", "&detail=2")):
            cost_ms = page_cost_ms(measured, idle, client, query)
            parts = ", ".join(f"{name} {cost:.2f}" for name, cost in cost_ms.items())
            total_ms = sum(cost_ms.values())
            print(f"{what}: {total_ms:.2f} ms each ({parts}), required {REQUIRED_MS:g}")
        client.close()


def page_cost_ms(measured: Measured, idle: Used, client: Client, query: str) -> dict[str, float]:
    """Return the processor time of each process for a page, without that when ``idle``."""
    addresses = [
        f"{client.site}/vms?limit={ROWS}&offset={offset}{query}" for offset in range(0, VMS, ROWS)
    ]

    def read(pages: int) -> None:
        for address in islice(cycle(addresses), pages):
            client.read(address)

    read(len(addresses))
    busy = used_by(measured, lambda: read(PAGES))
    spans = busy.elapsed_s / idle.elapsed_s
    return {name: 1e3 * (busy.cpu_s[name] - spans * idle.cpu_s[name]) / PAGES for name in PROCESSES}


class Used(NamedTuple):
    """Processor time by process, in a span of wall time."""

    elapsed_s: float
    cpu_s: dict[str, float]


def used_by(measured: Measured, work: Callable[[], None]) -> Used:
    """Return the processor time that passes during ``work``."""
    before, began_s = measured.cpu_s(), time.perf_counter()
    work()
    elapsed_s, after = time.perf_counter() - began_s, measured.cpu_s()
    used = {
        name: sum(after[each] - before[each] for each in after if each.split()[0] == name)
        for name in PROCESSES
    }
    return Used(elapsed_s, used)
