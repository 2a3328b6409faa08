"""Used memory of imported VMs, and the other assumptions that decide how long they migrate."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.datacenter.schema.host_schema import DEFAULT_MIGRATION_BPS
from cluster.files.datacenter.schema.migration_schema import UNLIMITED, Migration
from cluster.files.importers.inventory import Host, ImportedInventory, Vm
from fusion.settings.guest_defaults import DEFAULT_PROFILE
from fusion.settings.platforms import default_of
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_rate

#: Share of an overcommitted host that its VMs are assumed to fill. A fuller one would take memory
#: from its guests, for which the export has no evidence.
_FILLED = 0.9

_UNKNOWN = "running VMs whose memory usage isn't in the export"
_ALL = f"{_UNKNOWN} use all their memory"


def fill_used_memory(inventory: ImportedInventory) -> None:
    """Assume the used memory of the VMs for which the export has none."""
    running: dict[Host | None, list[Vm]] = {}
    for vm in inventory.vms:
        vm.used_bytes = min(max(vm.used_bytes, 0.0), vm.memory_bytes)
        if vm.start:
            running.setdefault(vm.host, []).append(vm)
        elif not vm.used_bytes:
            vm.used_bytes = vm.memory_bytes
            inventory.assume_of(
                vm, "stopped VMs use all their memory once started (memory_used)", is_minor=True
            )
    for host, vms in running.items():
        if unknown := [vm for vm in vms if not vm.used_bytes]:
            share, sentence = (1.0, _ALL) if host is None else _assumed_share(host, vms)
            for vm in unknown:
                vm.used_bytes = share * vm.memory_bytes
                inventory.assume_of(vm, f"{sentence} (memory_used)")
                vm.cluster.unknown.add(UnknownKind.MEMORY_USED)


def states_used_memory(host: Host) -> bool:
    """Return whether the export has the memory that is in use on ``host``."""
    # Less is the fraction in a cell that a spreadsheet shows as a percentage.
    return (host.stated.used_bytes or 0.0) > 0.01 * host.memory_bytes


def _assumed_share(host: Host, vms: Sequence[Vm]) -> tuple[float, str]:
    """Return the share that those of ``vms`` use that state none, and the assumption in words."""
    all_bytes, used_bytes = sum(vm.memory_bytes for vm in vms), host.stated.used_bytes or 0.0
    if states_used_memory(host):
        sentence = f"{_UNKNOWN} get a share of their host's usage, in proportion to their size"
    elif all_bytes > host.memory_bytes:
        used_bytes = _FILLED * host.memory_bytes
        sentence = f"{_UNKNOWN} fill their overcommitted host to {100 * _FILLED:.0f} %"
    else:
        return 1.0, _ALL
    left_bytes = used_bytes - sum(vm.used_bytes for vm in vms)
    unknown_bytes = sum(vm.memory_bytes for vm in vms if not vm.used_bytes)
    share = left_bytes / unknown_bytes if left_bytes > 0 else used_bytes / all_bytes
    return min(share, 1.0), sentence


def assume_migrations(inventory: ImportedInventory) -> None:
    """State what no export says about migrations."""
    for key, sentence in migration_assumptions(inventory.platform):
        inventory.assume(key, sentence, is_minor=True)


def migration_assumptions(platform: str) -> Iterator[tuple[str, str]]:
    """Yield sections of the file with a sentence on each. The line on timers has boot times."""
    usual = {"stream": UNLIMITED, "compression": Migration.compression, "overhead": "0s"}
    settings = ", ".join(
        f"{key}: {default_of(platform, f'clusters.migration.{key}', otherwise)}"
        for key, otherwise in usual.items()
    )
    yield (
        "hosts",
        f"the migration network runs at {format_rate(DEFAULT_MIGRATION_BPS)} (migration_network), "
        f"and migrations have {settings} (the cluster's migration key)",
    )
    yield (
        "vms",
        f"guests have the low write rates and memory needs of {DEFAULT_PROFILE}; give busy guests "
        "a memory_profile, because they take longer to migrate",
    )
