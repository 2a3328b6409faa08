"""The datacenter of trials, with rules for the hosts of its VMs."""

from __future__ import annotations

from dataclasses import replace

from fusion.settings.balancing import Across, Rule, RuleKind, Strength
from fusion.spec import Datacenter
from tests.support.worlds.trial import stored_datacenter

TOGETHER, APART, HOSTS = RuleKind

#: By cluster. Even VMs are in ``c``, odd ones in ``d``; every rule leaves hosts for failovers.
RULES = {
    "c": (
        Rule("pair", TOGETHER, ("v-02", "v-04", "v-08")),
        Rule("spread", APART, ("v-06", "v-12")),
        Rule("licence", HOSTS, ("v-14",), ("h-[12]",)),
    ),
    "d": (
        Rule("pair", TOGETHER, ("v-01", "v-03")),
        Rule("spread", APART, ("v-07", "v-09")),
        Rule("soft", APART, ("v-1?",), strength=Strength.SHOULD),
        Rule("tiers", APART, ("v-*",), strength=Strength.SHOULD, across=Across.RACKS),
    ),
}


def ruled_datacenter() -> Datacenter:
    """Return hosts that each have room for all VMs of a rule, beside those of others."""
    plain = stored_datacenter()
    clusters = (replace(cluster, rules=RULES[cluster.name]) for cluster in plain.clusters)
    vms = (
        replace(vm, spec=replace(vm.spec, memory_bytes=vm.spec.memory_bytes // 2))
        for vm in plain.vms
    )
    return replace(plain, clusters=tuple(clusters), vms=tuple(vms))
