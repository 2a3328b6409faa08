"""Capabilities that are not used are not imported, and work once they are."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from cluster import Datacenter
from tests.support.experiments.small_estate import write_estate_experiment

PLAIN = {
    "datacenter": "plain",
    "hosts": [{"name": "h{}", "count": 3, "cores": 4, "mhz": 2000, "memory": "64GiB"}],
    "vms": [{"name": "vm-{}", "count": 2, "vcpus": 1, "mhz": 2000, "memory": "1GiB", "boot": "1s"}],
}

#: What no command and no simulation needs for a plain datacenter.
NEVER = (
    "ray",
    "structlog",
    "cluster.files.importers",
    "cluster.frontends",
    "cluster.tools.chaos.file",
    "fusion.chaos.experiment",
)

#: What a plain simulation imports only with the first order for it.
ON_DEMAND = (
    "cluster.api.operations.status",
    "cluster.roles.agent.fault_tolerance.primary",
    "cluster.roles.agent.fault_tolerance.standby",
    "cluster.roles.agent.hibernation.hibernating",
    "cluster.roles.agent.hibernation.waking",
    "cluster.roles.agent.migration.incoming",
    "cluster.roles.agent.migration.outgoing",
    "cluster.roles.agent.snapshots.memory",
    "cluster.roles.faults.service",
    "cluster.roles.vrm.rolling.planner",
    "cluster.simulated.chaos",
    "fusion.policy.balancing.planner",
)

ORDERS = """
vm, other = dc.vms["vm-1"], dc.vms["vm-2"]
vm.migrate()
vm.snapshot("before", memory=True)
vm.hibernate()
vm.wake()
other.protect()
other.unprotect()
dc.hosts.roll_maintenance(["h1"], dry_run=True)
dc.drs.run()
dc.fault("host_crash", vm.host)
dc.run("10s")
dc.status()
"""


def imported_by(program: str) -> set[str]:
    """Return the modules that ``program`` imports in a new process."""
    ended = subprocess.run(
        [sys.executable, "-c", f"{program}\nimport sys; print(); print(*sys.modules)"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    return set(ended.stdout.splitlines()[-1].split())


def imported_by_command(words: str, code: int = 0) -> set[str]:
    return imported_by(f"from cluster.cli.main import run; assert run({words.split()}) == {code}")


def imported_by_simulation(orders: str = "") -> set[str]:
    launch = f"from cluster import Datacenter; dc = Datacenter.simulate({PLAIN})"
    return imported_by(f"{launch}\n{orders}\ndc.check()")


def among(modules: set[str], packages: Sequence[str]) -> list[str]:
    """Return the ``packages`` that are imported. A package is imported with any of its modules."""
    return [package for package in packages if package in modules]


@pytest.mark.parametrize(("words", "code"), [("--help", 0), ("", 2), ("stats", 2), ("vm -h", 0)])
def test_the_help_imports_no_subcommand(words: str, code: int) -> None:
    unused = ("grpc", "cluster.cli.resources", "cluster.files.datacenter", "fusion.spec")
    assert among(imported_by_command(words, code), (*NEVER, *unused)) == []


def test_a_plain_file_is_validated_without_experiments_and_policies(tmp_path: Path) -> None:
    (tmp_path / "plain.yaml").write_text(str(PLAIN))
    unused = ("grpc", "cluster.roles", "cluster.runtime.policies.loading", "fusion.networks.checks")
    modules = imported_by_command(f"validate {tmp_path / 'plain.yaml'}")
    assert among(modules, (*NEVER, *unused)) == []


def test_an_experiment_on_a_small_datacenter_does_not_import_the_split(tmp_path: Path) -> None:
    file = write_estate_experiment(tmp_path, duration="15s")
    modules = imported_by_command(f"chaos run {file}", 1)
    assert among(modules, ("fusion.cells.split", "fusion.cells.extraction")) == []


def test_a_healthy_status_and_a_list_need_no_model_of_the_datacenter(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    unused = ("numpy", "yaml", "cluster.roles", "fusion.chaos.faults.kinds", "fusion.spec")
    with Datacenter.simulate(PLAIN) as dc:
        dc.serve_commands()
        dc.time.pause()
        for words in ("status", "vm list"):
            assert among(imported_by_command(words), (*NEVER, *unused)) == [], words


def test_a_status_after_an_outage_needs_no_model_either(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    service = {"name": "shop", "needs": [{"any": "vm-1"}], "objective": "99.95%"}
    with Datacenter.simulate(PLAIN | {"services": [service]}) as dc:
        dc.fault("host_crash", dc.vms["vm-1"].host)
        dc.run("5s")
        assert {each.name for each in dc.status().accounts} >= {"shop", "vm-1"}
        dc.run("90s")
        dc.serve_commands()
        dc.time.pause()
        shows_budget = (
            "import contextlib, io; from cluster.cli.main import run\n"
            "with contextlib.redirect_stdout(io.StringIO()) as shown: run(['status'])\n"
            "assert 'budget' in shown.getvalue(), shown.getvalue()"
        )
        assert among(imported_by(shows_budget), (*NEVER, "numpy", "fusion.spec")) == []


def test_a_plain_simulation_imports_no_capability_that_it_lacks() -> None:
    unused = (
        "rich",
        "cluster.api.worlds.remote_driver",
        "cluster.files.saved_states",
        "cluster.roles.active_standby.node",
        "cluster.roles.agent.guest_clusters.members",
        "cluster.roles.agent.traffic",
        "cluster.roles.storage.pools.keeper",
        "cluster.simulated.operators",
        "cluster.simulated.runs.run",
    )
    assert among(imported_by_simulation(), (*NEVER, *ON_DEMAND, *unused)) == []


def test_orders_import_their_capabilities_under_the_guard() -> None:
    assert among(imported_by_simulation(ORDERS), ON_DEMAND) == list(ON_DEMAND)


def test_live_roles_import_in_advance_what_orders_need() -> None:
    of_roles = [
        it for it in ON_DEMAND if it.startswith(("cluster.roles.agent", "cluster.roles.vrm"))
    ]
    wanted = [*of_roles, "fusion.policy.balancing.planner"]
    program = "from cluster.live.actors.preloading import *; preload_agent(); preload_vrm()"
    assert among(imported_by(program), wanted) == wanted
