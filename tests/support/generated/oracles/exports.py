"""The file of ``fusion state export`` against the datacenter that it was taken from."""

from __future__ import annotations

from cluster import Datacenter
from cluster.api.operations.present_state import read
from cluster.files.datacenter.resolved import resolved_text
from cluster.simulated.invariants.settling import settling_s
from cluster.tools.fault_forecast.launchable import launchable
from cluster.tools.fault_forecast.running import present_with
from fusion.settings.hibernation import next_turn
from tests.support.generated.library_run import LibraryRun, simulate


def check_export(run: LibraryRun) -> None:
    launched, file = run.truth.world.datacenter, run.folder / "export.json"
    reading = run.dc._driver.do(lambda it: read(it.network, switched=launched.network is not None))
    present = present_with(launched, reading, [])
    exported, moved = launchable(present.settled)
    file.write_text(resolved_text(exported), "utf-8")
    copy, _ = simulate(file)
    with copy:
        run.findings.expect("export", copy.now < settling_s(exported), f"it starts in {copy.now} s")
        notes = " ".join([*present.left_out, *moved])
        before, after = _places(run.dc), _places(copy)
        for vm in exported.vms:  # its schedule goes on during the launch
            turn = next_turn(vm.spec.hibernation, exported.starts_at, 0.0)
            if vm.created_s > 0 or vm.deleted_s <= copy.now or (turn and turn.at_s <= copy.now):
                before.pop(vm.spec.name, None)
                after.pop(vm.spec.name, None)
        untold = {
            name: (before.get(name), after.get(name))
            for name in before | after
            if before.get(name) != after.get(name) and name not in notes
        }
        run.findings.expect("export", not untold, f"(before, after) {untold}; notes: {notes}")


def _places(dc: Datacenter) -> dict[str, str | None]:
    """Return the state of each host, and the host of each VM."""
    hosts = {row["name"]: row["state"] for row in dc.hosts.to_dicts()}
    return hosts | {row["name"]: row["host"] for row in dc.vms.to_dicts()}
