"""Imported estates fail as the page "Measurements" says, in its column "here"."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster import Datacenter
from cluster.files.importers.importing import import_export
from tests.cluster.files.importers.exports import array_table, proxmox_export, vsphere_export

pytestmark = pytest.mark.real_defaults

PAGE = Path(__file__).parents[3] / "docs" / "internals" / "measurements.md"
SUMMARY = PAGE.parents[1] / "reference" / "how-close.md"
SPAN = re.compile(r" at (\d+)–(\d+) s")

#: Longer than every timer and the boot of a host that has reset.
WATCHED_S = 400
ASKED_EVERY_S = 20


@dataclass(frozen=True)
class Situation:
    """Faults that begin together, as kind, targets and options; ``cluster`` has keys to add."""

    faults: Sequence[tuple[str, str, Mapping[str, Any]]]
    cluster: Mapping[str, str] = field(default_factory=dict)
    nodes: Sequence[str] = (*["online"] * 4, "offline")


def fault(kind: str, targets: str = "h1", **options: Any) -> list:
    return [(kind, targets, options)]


def cut(hosts: str = "h1", planes: str = "management", **options: Any) -> list:
    """Return faults that cut each host off by itself."""
    return [("partition", host, {"planes": planes, **options}) for host in hosts.split()]


def split(others: str) -> list:
    return fault("partition", "h1 h2", peers=others.split(), planes="management")


DIES, STOP, RESTART = (
    fault("host_crash"),
    {"isolation_response": "stop"},
    {"storage_fault": "restart"},
)
SITUATIONS = {
    "Proxmox VE": {
        "a node dies": Situation(DIES),
        "the master dies": Situation(DIES),
        "a node dies, and is back after 30 s": Situation(fault("host_crash", duration=30)),
        "a node is cut off": Situation(cut()),
        "a node is cut off for 20 s": Situation(cut(duration=20)),
        "a node loses all networks for 30 s": Situation(fault("partition", duration=30)),
        "a node hangs for 30 s": Situation(fault("host_hang", duration=30)),
        "all nodes are cut off for 120 s": Situation(cut("h1 h2 h3 h4", duration=120)),
        "one node of two dies": Situation(DIES, nodes=["online"] * 2),
        "two of the four running nodes die": Situation(fault("host_crash", "h1 h2")),
        "the nodes are split 2:2": Situation(split("h3 h4")),
        "a node without HA VMs is cut off": Situation(cut("h5"), nodes=["online"] * 5),
        "a node loses its storage": Situation(cut(planes="storage")),
        "a guest hangs": Situation(fault("guest_hang", "vm1")),
    },
    "vSphere": {
        "a host dies": Situation(DIES),
        "vCenter is down, and a host dies": Situation(fault("vrm_crash", "") + DIES),
        "vCenter is cut off, and a host dies": Situation(cut("vrm") + DIES),
        "a host is cut off": Situation(cut()),
        "a host is cut off, with `stop`": Situation(cut(), STOP),
        "a host is cut off for 20 s, with `stop`": Situation(cut(duration=20), STOP),
        "all hosts are cut off for 120 s, with `stop`": Situation(
            cut("h1 h2 h3 h4 h5 h6", duration=120), STOP
        ),
        "the hosts are split 2:4, with `stop`": Situation(split("h3 h4 h5 h6"), STOP),
        "a host loses all networks for 12 s": Situation(fault("partition", duration=12)),
        "a host loses its storage (APD)": Situation(cut(planes="storage")),
        "APD, with `restart`": Situation(cut(planes="storage"), RESTART),
        "APD for 60 s, with `restart`": Situation(cut(planes="storage", duration=60), RESTART),
        "a guest hangs": Situation(fault("guest_hang", "vm1")),
        "four of six hosts die": Situation(fault("host_crash", "h1 h2 h3 h4")),
    },
}


def rows_of(platform: str) -> dict[str, list[str]]:
    """Return the cells real, source, here and agreement, by situation."""
    section = PAGE.read_text("utf-8").partition(f"\n### {platform}\n")[2].partition("\n#")[0]
    _, *rows = [line[2:-2].split(" | ") for line in section.splitlines() if line.startswith("| ")]
    return {name: cells for name, *cells in rows}


def estate(platform: str, situation: Situation, folder: Path) -> dict[str, Any]:
    """Return the keys of an imported file with two VMs on each running host."""
    tables = []
    if platform == "vSphere":
        source = vsphere_export(folder, [{"Host": f"h{k // 2 + 1}"} for k in range(12)], {}, 6)
    else:
        vms = [
            {"node": f"h{k + 1}", "hastate": state if k < 4 else None}
            for k in range(situation.nodes.count("online"))
            for state in ("started", None)
        ]
        source = proxmox_export(folder, vms, situation.nodes, {"plugintype": "rbd", "shared": 1})
        tables.append(array_table(folder))  # the situations are about HA, with storage that stays
    keys = yaml.safe_load(import_export(source, tables).text)
    keys["clusters"][0] |= situation.cluster
    keys["clients"] = [{"vms": [vm["name"] for vm in keys["vms"]], "every": ASKED_EVERY_S}]
    return keys


def outcome(keys: Mapping[str, Any], situation: Situation, seed: int) -> dict[str, list[float]]:
    """Return the clauses of the outcome, each with the seconds from the faults to its events."""
    with Datacenter.simulate(keys, seed=seed) as dc:
        dc.run(20)
        began_s = dc.now
        for kind, targets, options in situation.faults:
            dc.fault(kind, *targets.split(), **options)
        dc.run(WATCHED_S)
        # The VRM does not know whether the VMs of a host that is cut off still run.
        answered = {client: client.answered for client in dc.clients}
        dc.run(2 * ASKED_EVERY_S)
        silent = [dc.vms[client.vm] for client in answered if client.answered == answered[client]]
        times_s = defaultdict(list)
        for event in dc.events:
            times_s[event.kind].append(event.time_s - began_s)
        timed = {
            "resets": times_s["host.watchdog-reset"],
            "restarts": times_s["vm.failover.placed"],
        }
        ends = Counter(
            "hung" if vm.guest_fault else "frozen" if vm.state == "paused" else "down"
            for vm in silent
        )
    found = {
        f"{len(at_s)} {noun if at_s[1:] else noun[:-1]}": at_s
        for noun, at_s in timed.items()
        if at_s
    }
    found |= {f"{count} {word}": [] for word, count in sorted(ends.items())}
    return found or {"all continue": []}


def test_the_page_has_these_situations_and_counts_them():
    for platform, situations in SITUATIONS.items():
        rows = rows_of(platform)
        assert list(rows) == list(situations)
        same = [cells[-1] for cells in rows.values()]
        counts = " | ".join(str(same.count(each)) for each in ("yes", "outcome only", "no"))
        assert f"| {platform} | {counts} |" in SUMMARY.read_text("utf-8")


@pytest.mark.parametrize(
    ("platform", "name"),
    [(platform, name) for platform in SITUATIONS for name in SITUATIONS[platform]],
)
def test_a_situation_ends_as_the_page_says(tmp_path, platform, name):
    situation, clauses = SITUATIONS[platform][name], rows_of(platform)[name][2].split("; ")
    found = outcome(estate(platform, situation, tmp_path), situation, seed=1)
    assert list(found) == [SPAN.sub("", clause) for clause in clauses]
    for clause, times_s in zip(clauses, found.values(), strict=True):
        if times_s:
            least_s, most_s = map(int, SPAN.findall(clause)[0])
            assert least_s <= min(times_s) <= max(times_s) <= most_s
