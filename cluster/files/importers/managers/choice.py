"""Choice of ``vrm.vms``, which has the running VMs of one manager or none, and the key ``vrm``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.importers.inventory import ImportedInventory, Manager, Vm, counted
from cluster.files.yaml_text import listing, mapping, scalar
from fusion.settings.platforms import default_of
from fusion.settings.unknowns import UnknownKind


def choose_manager_vms(inventory: ImportedInventory) -> None:
    """Set the manager's VMs or mark the possible ones, once the entries of the file are final."""
    managers = [it for it in inventory.managers if not it.clusters.isdisjoint(inventory.clusters)]
    if not managers:
        return
    imported = set(inventory.vms)
    candidates = {it: [vm for vm in it.vms if vm in imported] for it in managers}
    vms = list(dict.fromkeys(vm for own in candidates.values() for vm in own))
    if not vms:
        inventory.assume(
            "clusters",
            f"VMs wait if they lose their storage, and {managers[0].title} doesn't run on any of "
            "these hosts; set storage_fault and vrm.vms to change that",
        )
        return
    inventory.assume(
        "clusters", "VMs wait if they lose their storage; set storage_fault to change that"
    )
    likeliest = max(managers, key=lambda it: (bool(candidates[it]), it.is_certain))
    if doubt := _doubt(managers, vms, inventory):
        for vm in (vm for vm in vms if vm.start):
            vm.unknown.add(UnknownKind.MANAGER)
        line = _vrm_key(_suggested(likeliest, candidates[likeliest]), inventory)
        inventory.assume(
            "datacenter",
            f"{likeliest.title} is assumed to run outside these hosts, but may be {counted(vms)}: "
            f"{doubt}. To model it, add: {line}",
        )
    else:
        inventory.manager_vms = vms
        inventory.assume("datacenter", _on_choice(likeliest, vms))


def vrm_lines(inventory: ImportedInventory) -> Iterator[str]:
    """Yield the key ``vrm``, if the file needs it."""
    if inventory.manager_vms or inventory.has_host_autonomy:
        remark = "  # host autonomy" if inventory.has_host_autonomy else ""
        yield _vrm_key(inventory.manager_vms, inventory) + remark


def _doubt(managers: Sequence[Manager], vms: Sequence[Vm], inventory: ImportedInventory) -> str:
    """Return why the ``vms`` of these managers don't become ``vrm.vms``; empty if they do."""
    manager, *others = managers
    ha_needs_manager = default_of(inventory.platform, "vrm.needed_for_ha") is not False
    if others:
        return f"the export has {len(managers):,} vCenters, but a file can have only one"
    if not any(vm.start for vm in vms):
        return "no candidate is running, so remove start: false first"
    if not manager.is_certain:
        return "the name alone isn't conclusive"
    if len(vms) < len(manager.vms):
        return "its other VM is in a cluster that wasn't imported"
    if manager.platform == "vsphere" and ha_needs_manager:
        return f"on platform {inventory.platform}, HA would depend on that VM"
    return ""


def _suggested(manager: Manager, vms: Sequence[Vm]) -> Sequence[Vm]:
    """Return as many of ``vms`` as one manager has: vCenter is one VM, and the VRM a pair."""
    return vms[:1] if manager.platform == "vsphere" else vms[:2]


def _on_choice(manager: Manager, vms: Sequence[Vm]) -> str:
    names = " and ".join(vm.name for vm in vms)
    evidence = "the export's server name" if manager.platform == "vsphere" else "the VM names"
    is_bound = all(vm.belongs_to_host for vm in vms)
    binding = "; a VRM VM on local disks stops and starts with its host" if is_bound else ""
    return f"{manager.title} runs in {names} (vrm.vms), based on {evidence}{binding}"


def _vrm_key(vms: Sequence[Vm], inventory: ImportedInventory) -> str:
    names = listing(scalar(vm.name) for vm in vms) if vms else ""
    needed = "false" if inventory.has_host_autonomy else ""
    return f"vrm: {mapping((('vms', names), ('needed_for_ha', needed)))}"
