"""A record's tables, the console and the Availability graph count the same VMs."""

import csv
import shutil
from collections import defaultdict
from contextlib import suppress
from random import Random

import pytest

from cluster import Datacenter
from cluster.api.orders.reading import read_order
from cluster.telemetry.metrics.discovery import SCRAPE_S
from cluster.tools.console.catalog import read
from fusion.errors import FusionError, InvalidInput
from fusion.vms.states import VmHealth
from tests.support.generated.generator import generate
from tests.support.generated.library_run import simulate
from tests.support.monitoring.page_values import needs_node, page_values
from tests.support.monitoring.replays import replayed

pytestmark = [
    needs_node,
    pytest.mark.skipif(shutil.which("prometheus") is None, reason="needs Prometheus"),
]

#: Time by which clients, hosts and the VRM may see one change apart.
APART_S = 3.0
SEEDS = [1, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(2, 21))]


def record(seed, folder):
    """Record a generated datacenter with a host crash, and its first faults and operations."""
    plan = generate(seed)
    try:
        dc, _ = simulate(plan.file)
    except InvalidInput:  # some capabilities exclude each other
        return record(seed + 100, folder)
    steps = [it for it in plan.script if it.order or (it.fault and not it.leader_of)]
    with dc:
        began_s = dc.now
        hosts = sorted({vm.host for vm in dc.vms if vm.host})
        dc.fault("host_crash", Random(seed).choice(hosts), duration=30)
        for step in steps[:4]:
            dc.run(min(step.after_s, 8))
            with suppress(FusionError, RuntimeWarning):  # the crash may stand in its way
                if step.fault:
                    targets = [step.target] if step.target else []
                    dc.fault(step.fault, *targets, duration=step.lasts_s or None, **step.options)
                else:
                    dc._driver.do(read_order(step.order).send)
        dc.run(30)
        dc.write_run(folder)
        return began_s, dc.now


class Tables:
    """The VRM's verdicts in ``vms.csv``, with the outages that only clients and hosts have seen."""

    def __init__(self, folder):
        document = read(folder).document
        own = {name for name, _ in document["tables"]["vms"].values()}  # not of a second site
        self.samples = defaultdict(dict)
        with (folder / "vms.csv").open(encoding="utf-8") as file:
            for row in (row for row in csv.DictReader(file) if row["name"] in own):
                self.samples[float(row["time_s"])][row["name"]] = VmHealth(row["health"])
        self.outages = [
            (row["name"], phase["began"], phase["ended"] or float("inf"))
            for row in document["tables"].get("accounts", {}).values()
            for phase in row["phases"]
            if row["kind"] == "vm" and phase["cause"] != "order"
        ]

    def at(self, at_s):
        healths = self.samples[
            max((it for it in self.samples if it <= at_s), default=min(self.samples))
        ]
        wanted = {vm for vm, health in healths.items() if health is not VmHealth.AT_REST}
        down = {vm for vm, from_s, to_s in self.outages if from_s <= at_s < to_s} & wanted
        down |= {vm for vm, health in healths.items() if health.is_down}
        running = {vm for vm, health in healths.items() if health is VmHealth.UP} - down
        share = 1 - len(down) / len(wanted) if wanted else 1
        affected = len(wanted - running)
        return {"running": len(running), "affected": affected, "now": len(down), "share": share}

    def span(self, name, from_s, to_s):
        """Return the lowest and highest value of a period. They are equal unless VMs change."""
        edges_s = [*self.samples, *(at_s for _, *edges in self.outages for at_s in edges)]
        values = [self.at(it)[name] for it in (from_s, *edges_s) if from_s <= it <= to_s]
        return min(values), max(values)


@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("seed", SEEDS)
def test_running_and_down_vms_agree(seed, tmp_path):
    began_s, ended_s = record(seed, tmp_path / "run")
    tables = Tables(tmp_path / "run")
    with replayed(tmp_path, "run") as replay:
        line = replay.dashboard("datacenter").lines("Availability")["VMs"]
    measured_s = [at_s for at_s in line if began_s + APART_S < at_s < ended_s]
    times_s = Random(seed).sample(measured_s, 5)
    for at_s, page in zip(times_s, page_values(tmp_path / "run", times_s), strict=True):
        for name in ("running", "affected", "now"):
            least, most = tables.span(name, at_s - APART_S, at_s + APART_S)
            assert least <= page[name] <= most, (name, at_s, page["vms"])
        # A point of the graph is the average since the one before, with what was noticed late.
        least, most = tables.span("share", at_s - SCRAPE_S - APART_S, at_s + APART_S)
        least -= (most - least) * APART_S / SCRAPE_S
        assert least - 0.001 <= line[at_s] <= most + 0.001, at_s


def test_all_views_count_an_outage_that_the_vrm_has_not_noticed(tmp_path):
    file = {
        "platform": "fusioncompute",
        "hosts": [{"name": "h{}", "count": 2, "cores": 16, "memory": "32GiB"}],
        "storage": {
            "arrays": [{"name": "san", "datastores": [{"name": "ds", "capacity": "1TiB"}]}]
        },
        "vms": [
            {
                "name": "a{}",
                "count": 4,
                "vcpus": 1,
                "memory": "1GiB",
                "boot": "2s",
                "volumes": [{"size": "1GiB"}],
            }
        ],
        "clients": [{"vms": "all", "every": "1s"}],
    }
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        began_s = dc.now
        dc.fault("array_crash", "san")
        dc.run(20)
        status = dc.status()
        assert len(status.accounts) == 4
        assert [(it.vms_up, it.vms_down) for it in (*status.clusters, *dc.clusters)] == [(0, 4)] * 2
        assert [vm.health for vm in (*status.vms, *dc.vms)] == ["down"] * 8
        dc.write_run(tmp_path / "run")
        ended_s = dc.now
    frames_s = [at_s for at_s, *_ in read(tmp_path / "run").document["counts"] if at_s > began_s]
    pages = page_values(tmp_path / "run", [at_s + 0.001 for at_s in frames_s])
    assert [(it["affected"], it["running"]) for it in pages] == [
        (it["now"], 4 - it["now"]) for it in pages
    ]
    assert pages[-1]["now"] == 4
    with replayed(tmp_path, "run") as replay:
        shown = replay.dashboard("datacenter", ended_s - 1)
        for title, expected in (("VMs running", 0), ("VMs lost or frozen", 4)):
            panel = shown.panel(title)
            (series,) = shown.series(panel, *panel["targets"])
            assert float(series["values"][-1][1]) == expected, title
