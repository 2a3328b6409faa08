"""Rules for the keys that order the boots of guests: their needs, and delays of autostarts."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.vm_schema import VmGroup
from fusion.base.names import some_of
from fusion.spec import Datacenter
from fusion.vms.boot_needs import NeedMatcher, boot_cycles, format_cycle

#: Number of unmatched needs that get a suggestion. Each one is compared with all VM names.
_MOST_HINTS = 10


def check_boot_keys(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add a mistake for each such key that could not take effect."""
    for plan in vms:
        for key, text in _idle_keys(plan.group):
            mistakes.add(f"{plan.place}.{key}", text)
    with_needs = [plan for plan in vms if plan.group.boot_needs]
    # The names of an invalid group are unknown.
    if not with_needs or len(vms) < len(file.vms):
        return
    names = {name: None for plan in vms for name in plan.names}
    matcher = NeedMatcher(names)
    needs = dict.fromkeys(need for plan in with_needs for need in plan.group.boot_needs)
    unmatched = [need for need in needs if not matcher.vms_of(need)]
    hints = {need: did_you_mean(need, names, "available") for need in unmatched[:_MOST_HINTS]}
    for plan in with_needs:
        place = f"{plan.place}.boot_needs"
        if plan.group.program is not None:
            from fusion.programs.data import NotWithProgram

            refusal = NotWithProgram.BOOT_NEEDS.about(plan.names[0])
            mistakes.add(place, f"{refusal}; remove it")
        for need in plan.group.boot_needs:
            if not matcher.vms_of(need):
                hint = hints.get(need, "check the name")
                mistakes.add(place, f"{need!r} doesn't match any VM; {hint}")


def _idle_keys(group: VmGroup) -> Iterator[tuple[str, str]]:
    if group.boot_needs_timeout is not None and not group.boot_needs:
        yield "boot_needs_timeout", "this has no effect without boot_needs; add that key"
    if group.autostart_delay and group.belongs_to_host:
        yield (
            "autostart_delay",
            "a VM that belongs to its host starts with the host; remove this key",
        )
    elif group.autostart_delay and not group.autostart:
        yield "autostart_delay", "this has no effect without autostart: true; add that key"


def boot_warnings(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning for each cycle of needs, and for delays that HA ignores."""
    from fusion.policy.availability.restart_plan import vms_with_ha

    vms = [vm.spec for vm in datacenter.vms]
    with_ha = vms_with_ha(datacenter)
    for cycle in boot_cycles(vms, datacenter.manager, with_ha):
        yield f"after a power cut, {format_cycle(cycle)} (vms.boot_needs)"
    delayed = [vm.name for vm in vms if vm.autostart_delay_s and vm.name in with_ha]
    if delayed:
        yield f"HA restarts {some_of(delayed)} and ignores autostart_delay"
