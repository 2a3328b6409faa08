"""Rules of VMs in an RVTools export."""

from __future__ import annotations

from cluster.files.importers.inventory import Rule
from cluster.files.importers.rvtools.vms import VmRows


def read_rules(vms: VmRows) -> None:
    """Add the rules that keep VMs together or apart to their clusters."""
    rules: dict[tuple[int, str], Rule] = {}
    for row, vm in vms:
        kinds = [part.strip().casefold() for part in row.text("rules").split(",")]
        names = [part.strip() for part in row.text("rule_names").split(",")]
        if len(kinds) != len(names):
            continue  # a comma in a name
        for kind, name in zip(kinds, names, strict=True):
            if name and "affinity" in kind:
                together = "anti" not in kind
                rule = rules.setdefault((id(vm.cluster), name), Rule(name, together, []))
                rule.vms.append(vm)
                if len(rule.vms) == 2:  # one VM alone is no rule
                    vm.cluster.rules.append(rule)
