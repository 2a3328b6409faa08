"""Rules of VMs in an RVTools export."""

from __future__ import annotations

from cluster.files.importers.inventory import ImportedInventory, Rule
from cluster.files.importers.rvtools.vms import VmRows


def read_rules(vms: VmRows, inventory: ImportedInventory) -> None:
    """Add the rules that keep VMs together or apart to their clusters; name the others."""
    if len(inventory.hosts) > len(inventory.clusters):
        inventory.assume(
            "clusters",
            "VMs can run on any host in their cluster, because the export doesn't include "
            "VM-to-host rules; add yours as vms-to-hosts rules",
        )
    rules: dict[tuple[int, str], Rule] = {}
    for row, vm in vms:
        kinds = [part.strip().casefold() for part in row.text("rules").split(",")]
        names = [part.strip() for part in row.text("rule_names").split(",")]
        if len(kinds) != len(names):  # a comma in a name
            inventory.leave_out(vm, "cluster rules whose names and kinds do not match in number")
            continue
        for kind, name in zip(kinds, names, strict=True):
            if name and "affinity" in kind:
                together = "anti" not in kind
                rule = rules.setdefault((id(vm.cluster), name), Rule(name, together, []))
                rule.vms.append(vm)
                if len(rule.vms) == 2:  # one VM alone is no rule
                    vm.cluster.rules.append(rule)
            elif kind or name:
                inventory.leave_out(
                    vm, f"cluster rules of the kind {kind[:40]!r}, or without a name"
                )
