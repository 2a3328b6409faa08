"""Memory that hosts use beyond their VMs: for Ceph, the ZFS cache, vSAN or the hypervisor.

It becomes the ``dom0`` of a host only if the export accounts for all its guests. Otherwise the
difference may be VMs, which would need room elsewhere after a failure.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from itertools import chain

from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Vm, counted
from cluster.files.importers.migrations import states_used_memory
from fusion.settings.unknowns import UnknownKind
from fusion.units import GIB, MIB, format_size

#: Hosts and VMs are measured at different instants, so finer steps would mean nothing.
_STEP_BYTES = 128 * MIB
_LEAST_DOM0_BYTES = 2 * _STEP_BYTES

#: Share of a host that may stay uncounted without a word. RVTools rounds to whole per cent.
_NEGLIGIBLE = 0.02


def fully_measured_hosts(inventory: ImportedInventory) -> set[Host]:
    """Return the hosts for which the export has their own use, and that of each running guest."""
    running = inventory.running_vms_by_host()
    listed = Counter(vm.host for vm in inventory.vms)
    measured = {vm.cluster for vm in inventory.vms if vm.start and vm.used_bytes > 0}
    # A VM without a known host may be on any host of its cluster.
    measured -= {vm.cluster for vm in inventory.vms if vm.start and vm.host is None}

    def lists_all_guests(host: Host) -> bool:
        stated = host.stated
        # Older versions have one count, which may include stopped VMs.
        counts_all = stated.running_vms is None and stated.vms == listed[host]
        return not host.has_unlisted_vms and (counts_all or (stated.vms or 0) <= len(running[host]))

    return {
        host
        for host, vms in running.items()
        if host.cluster in measured and states_used_memory(host)
        if lists_all_guests(host) and all(vm.used_bytes > 0 for vm in vms)
    }


def set_host_memory(
    inventory: ImportedInventory, fully_measured: Set[Host], counted_bytes: Mapping[Vm, int]
) -> None:
    """Give hosts the memory that they use beyond their VMs, as far as these still fit there."""
    running = inventory.running_vms_by_host()
    needed = {host: sum(counted_bytes[vm] for vm in vms) for host, vms in running.items()}
    for vm in inventory.vms:
        if vm.belongs_to_host and vm.host is not None and not vm.start:  # it starts with its host
            needed[vm.host] += vm.memory_bytes
    largest_vm_bytes = _largest_vms(inventory)
    for host in fully_measured:
        own_bytes = _stated_bytes(host) - sum(vm.used_bytes for vm in running[host])
        left_bytes = host.memory_bytes - max(needed[host], largest_vm_bytes[host], _STEP_BYTES)
        steps = min(round(own_bytes / _STEP_BYTES), left_bytes // _STEP_BYTES)
        if steps * _STEP_BYTES >= _LEAST_DOM0_BYTES:
            host.dom0_bytes = steps * _STEP_BYTES
    others = [host for host in running if host not in fully_measured and states_used_memory(host)]
    _set_uncounted(others, inventory, counted_bytes)


def _largest_vms(inventory: ImportedInventory) -> Counter[Host]:
    """Return the size that Dom0 must leave on each host, so that the file has a host for each VM.

    Where used memory counts, Dom0 does not limit the size of a VM.
    """
    found = Counter[Host]()
    for vm in (vm for vm in inventory.vms if not vm.cluster.counts_used_memory):
        own_first = chain([vm.host] if vm.host else [], inventory.hosts)
        fitting = (it for it in own_first if it.cluster is vm.cluster and vm.fits_on(it))
        if (host := next(fitting, None)) is not None:
            found[host] = max(found[host], vm.memory_bytes)
    return found


def _set_uncounted(
    hosts: Sequence[Host], inventory: ImportedInventory, counted_bytes: Mapping[Vm, int]
) -> None:
    """Mark the memory of ``hosts`` that no VM of the export explains."""
    running = inventory.running_vms_by_host()
    excess = {it: _stated_bytes(it) - sum(counted_bytes[vm] for vm in running[it]) for it in hosts}
    # A host that seems to have no VMs may have another name in their rows.
    hostless, on_empty_hosts = Counter[Cluster](), Counter[Cluster]()
    for vm in inventory.vms:
        hostless[vm.cluster] += counted_bytes[vm] if vm.start and vm.host is None else 0
    for host in hosts:
        on_empty_hosts[host.cluster] += 0 if running[host] else excess[host]
    for host in hosts:
        explained = 0 if running[host] else hostless[host.cluster] / on_empty_hosts[host.cluster]
        uncounted_bytes = max(1 - explained, 0) * excess[host]
        if uncounted_bytes > max(_NEGLIGIBLE * host.memory_bytes, GIB):
            host.uncounted_bytes = round(uncounted_bytes / GIB) * GIB
            host.unknown.add(UnknownKind.HOST_MEMORY)


def state_host_memory(inventory: ImportedInventory) -> None:
    """State what hosts set aside and what is left uncounted, once the file's hosts are known."""
    with_dom0 = [host for host in inventory.hosts if host.dom0_bytes]
    if with_dom0:
        most = format_size(max(host.dom0_bytes for host in with_dom0))
        inventory.assume(
            "hosts",
            f"hosts reserve the memory they were using on top of their VMs (dom0, up to {most}), "
            f"although some of it may be cache: {counted(with_dom0)}",
        )
    if len(with_dom0) < len(inventory.hosts):
        which = "the other hosts" if with_dom0 else "hosts"
        sentence = f"{which} don't reserve anything for a management domain (dom0)"
        inventory.assume("hosts", sentence, is_minor=True)
    unmeasured = [it for it in inventory.hosts if it.start and not states_used_memory(it)]
    if with_dom0 and unmeasured:
        inventory.assume(
            "hosts",
            "hosts whose memory usage isn't in the export don't reserve any: "
            f"{counted(unmeasured)}",
        )
    for cluster, hosts in _by_cluster(it for it in inventory.hosts if states_used_memory(it)):
        if uncounted_bytes := sum(host.uncounted_bytes for host in hosts):
            capacity, stated = sum(it.memory_bytes for it in hosts), sum(map(_stated_bytes, hosts))
            inventory.differences.append(
                f"cluster {cluster.name}: its hosts report {100 * stated / capacity:.0f} % memory "
                "utilisation, but its VMs add up to "
                f"{100 * (stated - uncounted_bytes) / capacity:.0f} %; the rest isn't counted, "
                "because the export is missing some running VMs or their memory usage"
            )


def _by_cluster(hosts: Iterable[Host]) -> Iterator[tuple[Cluster, list[Host]]]:
    found: dict[Cluster, list[Host]] = {}
    for host in hosts:
        found.setdefault(host.cluster, []).append(host)
    yield from found.items()


def _stated_bytes(host: Host) -> int:
    return min(round(host.stated.used_bytes or 0.0), host.memory_bytes)
