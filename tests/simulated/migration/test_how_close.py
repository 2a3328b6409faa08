"""Migrations beside those of QEMU and published ones, as the manual shows them."""

from pathlib import Path

import pytest
import yaml

from tests.support.migration.patching import ended, running

PAGE = Path(__file__).parents[3] / "docs" / "internals" / "measurements.md"
ROWS = yaml.safe_load(Path(__file__).with_name("measured.yaml").read_text("utf-8"))


def simulated(model):
    vms = {"count": model.get("count", 1), "memory": model["memory"], "memory_profile": "own"}
    with running(
        hosts={"count": 2, "cores": 64, "memory": "2TiB", "migration_network": model["link"]},
        vms=vms | {"initial_host": "h1"} | model.get("vm", {}),
        cluster={"migration": model["migration"]},
        memory_profiles={"own": model["profile"]},
    ) as dc:
        tasks = [vm.migrate(wait=False) for vm in dc.vms]
        total_s = max(ended(dc, task).ended_s for task in tasks) - tasks[0].started_s
        ends = [each.progress for each in dc.migrations]
        return {
            "converged": all(vm.host == "h2" for vm in dc.vms),
            "total_s": total_s,
            "wire_mib": sum(end.wire_bytes for end in ends) / 2**20,
            "pause_s": max(end.downtime_s or 0 for end in ends),
            "throttle_percent": round(100 * max(end.throttle_share for end in ends)),
        }


def cell(figures):
    if not figures["converged"]:
        return "does not converge"
    throttle = figures.get("throttle_percent")
    return f"{figures['total_s']:.1f} s" + (f", throttle {throttle:.0f} %" if throttle else "")


@pytest.mark.parametrize("name", ROWS)
def test_a_measured_migration(name):
    row = ROWS[name]
    found = simulated(row["model"])
    for figure, limits in row["accept"].items():
        low, high = limits if isinstance(limits, list) else (limits, limits)
        assert low <= found[figure] <= high, figure
    assert f"| {row['title']} | {cell(row['real'])} | {cell(found)} |" in PAGE.read_text("utf-8")
