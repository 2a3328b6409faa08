"""Only the restart plan decides whether HA restarts a VM.

Any such decision has to read the switch ``ha`` of a VM or a cluster. So each file that reads it is
listed here with its reason, and only the plan may combine the two switches.
"""

import ast

import pytest

from tests.test_repository import ROOT, SOURCE

PLAN = "fusion/policy/availability/restart_plan.py"

#: Invariants keep their own rules on purpose, and importers read the switches of other products.
INDEPENDENT = ("cluster/simulated/invariants/", "cluster/files/importers/")

READERS = {
    "carry the setting": (
        "cluster/api/operations/clusters.py",
        "cluster/api/operations/vm_settings.py",
        "cluster/files/datacenter/designs/carrying.py",
        "cluster/files/datacenter/expansion/expansion.py",
        "cluster/files/datacenter/states/guests.py",
        "cluster/files/datacenter/states/hardware.py",
        "cluster/rpc/clusters.py",
        "fusion/studies/overview.py",
    ),
    "show the setting": (
        "cluster/cli/resources/clusters.py",
        "cluster/cli/terminal/tables.py",
        "cluster/cli/terminal/vm_facts.py",
        "cluster/frontends/libvirt/emulated/descriptions.py",
        "cluster/frontends/rest/views/clusters.py",
        "cluster/frontends/rest/views/vms.py",
        "cluster/studies/overview_phrases.py",
        "cluster/telemetry/state_history/recorder.py",
        "cluster/telemetry/state_history/sections/inventory.py",
    ),
    "refuse it for a VM that belongs to its host": (
        "cluster/files/datacenter/host_vms.py",
        "fusion/vms/rules.py",
    ),
    "find the switch that a remedy has to turn on": (
        "cluster/tools/remedies/edits.py",
        "cluster/tools/remedies/sorts.py",
    ),
    "find the guesses about it that are still open": (
        "cluster/files/datacenter/expansion/unknown_expansion.py",
    ),
    "enable admission control": ("fusion/policy/availability/admission.py",),
}


def switches_in(node):
    """Return the objects whose switch ``node`` reads."""
    attributes = (it for it in ast.walk(node) if isinstance(it, ast.Attribute) and it.attr == "ha")
    return {ast.unparse(it.value) for it in attributes if isinstance(it.ctx, ast.Load)}


def combines_switches(tree):
    conditions = (it for it in ast.walk(tree) if isinstance(it, ast.BoolOp | ast.IfExp | ast.BinOp))
    return any(len(switches_in(condition)) > 1 for condition in conditions)


def readers():
    for file in (file for package in SOURCE for file in (ROOT / package).rglob("*.py")):
        name, source = file.relative_to(ROOT).as_posix(), file.read_text(encoding="utf-8")
        may_read = ".ha" in source and name != PLAN and not name.startswith(INDEPENDENT)
        if may_read and switches_in(tree := ast.parse(source)):
            yield name, tree


def test_no_other_source_decides_whether_ha_restarts_a_vm():
    found = dict(readers())
    listed = {name for names in READERS.values() for name in names}
    assert set(found) == listed, "call ha_restarts or restart_plan"
    assert [name for name, tree in found.items() if combines_switches(tree)] == []


@pytest.mark.parametrize(
    ("source", "decides"),
    [
        ("vm.spec.ha and cluster.ha", True),
        ("vm.ha if clusters[vm.cluster].ha else False", True),
        ("columns.ha & clusters.ha", True),
        ("cluster.ha and cluster.quorum", False),
    ],
)
def test_a_planted_decision_is_found(source, decides):
    assert combines_switches(ast.parse(source)) == decides
