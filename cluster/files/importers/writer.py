"""Writer of datacenter files from inventories, with a line for each host and VM."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.files.datacenter.loader import MAX_FILE_BYTES
from cluster.files.importers.inventory import (
    ASSUMED_LOADS,
    Cluster,
    Host,
    ImportedInventory,
    Rule,
    Vm,
    Volume,
)
from cluster.files.importers.managers.choice import vrm_lines
from cluster.files.importers.platforms import timers
from cluster.files.importers.services import offered_services
from cluster.files.importers.storage.lines import storage_lines
from cluster.files.importers.totals import left_out, skipped
from cluster.files.importers.unknowns import unknown_lines
from cluster.files.yaml_text import comment, escaped, listing, mapping, scalar, size
from fusion.errors import InvalidInput
from fusion.hosts.automatic_packing import PROCESSES
from fusion.settings.platforms import default_of
from fusion.spec import SHARES_PER_VCPU


def datacenter_text(inventory: ImportedInventory) -> str:
    """Return the datacenter file of an inventory whose names are usable.

    Raises ``InvalidInput`` if it would be too large to be read.
    """
    text = "\n".join(_lines(inventory)) + "\n"
    if len(text.encode()) > MAX_FILE_BYTES:
        raise InvalidInput(
            f"{inventory.source}: with {len(inventory.vms):,} VMs, the datacenter file would "
            f"exceed the {MAX_FILE_BYTES >> 20} MiB limit; import fewer clusters at a time"
        )
    return text


def _lines(inventory: ImportedInventory) -> Iterator[str]:
    yield (
        f"# Imported from {escaped(inventory.source)}. Values missing from the export are marked as"
    )
    yield "# assumed, or use the defaults."
    yield from (f"# Left out: {escaped(sentence)}" for sentence in skipped(inventory))
    yield from (f"# Left out: {sentence}" for sentence in left_out(inventory))
    yield from (f"# Shared: {sentence}" for sentence in inventory.shared)
    yield from (f"# Differs: {escaped(sentence)}" for sentence in inventory.differences)
    yield from _assumptions("datacenter", inventory)
    yield f"datacenter: {scalar(inventory.name)}"
    yield f"platform: {inventory.platform}  # see 'fusion docs platforms'"
    yield f"# As imported, {timers(inventory)}."
    yield from vrm_lines(inventory)
    if len(inventory.hosts) > PROCESSES:
        yield "hosts_per_process: auto  # hosts share processes only in a live launch"
    if inventory.loads_from:
        yield f"starts_at: {inventory.loads_from}  # start of the measured loads"
    yield from unknown_lines(inventory)
    several = len(inventory.clusters) > 1  # with one cluster, nothing has to name it
    yield from _section("clusters", inventory)
    for cluster in inventory.clusters:
        yield f"  - {_cluster(cluster, inventory.platform)}{comment(cluster.remarks)}"
    if inventory.datastores:
        yield from _section("storage", inventory)
        yield from storage_lines(inventory)
    else:
        yield from _assumptions("storage", inventory)
    yield from _section("hosts", inventory)
    for host in inventory.hosts:
        yield f"  - {_host(host, several)}{comment(host.remarks)}"
    if inventory.vms:
        yield from _section("vms", inventory)
        for vm in inventory.vms:
            yield f"  - {_vm(vm, several, inventory)}{comment(vm.remarks)}"
    else:
        yield from _assumptions("vms", inventory)
    yield from offered_services(inventory.vms)


def _section(key: str, inventory: ImportedInventory) -> Iterator[str]:
    yield ""
    yield from _assumptions(key, inventory)
    yield f"{key}:"


def _assumptions(key: str, inventory: ImportedInventory) -> Iterator[str]:
    for sentence, place in inventory.assumptions.items():
        if key == ("vms" if place == ASSUMED_LOADS else place):
            yield f"# Assumed: {escaped(sentence)}."


def _cluster(cluster: Cluster, platform: str) -> str:
    names = Counter[str]()
    return mapping(
        (
            ("name", scalar(cluster.name)),
            ("ha", "" if cluster.ha else "false"),
            ("quorum", "" if cluster.has_majority else "false"),
            ("drs", _automation(cluster.drs)),
            ("power_management", _automation(cluster.power_management)),
            ("isolation_response", "stop" if cluster.stops_isolated_vms else ""),
            ("memory_overcommit", _overcommit(cluster, platform)),
            ("cpu_baseline", cluster.baseline),
            (
                "rules",
                listing(_rule(each, names) for each in cluster.rules) if cluster.rules else "",
            ),
        )
    )


def _overcommit(cluster: Cluster, platform: str) -> str:
    counts = "used" if cluster.counts_used_memory else ""
    if not counts and default_of(platform, "clusters.memory_overcommit"):
        counts = "configured"
    ratio = scalar(cluster.memory_ratio) if cluster.memory_ratio > 1 else ""
    return mapping([("counts", counts), ("ratio", ratio)]) if counts or ratio else ""


def _automation(automation: str) -> str:
    return {"off": "", "automatic": "true"}.get(automation) or (
        "" if automation == "off" else mapping([("automation", automation)])
    )


def _rule(rule: Rule, names: Counter[str]) -> str:
    name = escaped(rule.name).replace(":", "-")[:200]
    names[name] += 1
    return mapping(
        (
            ("name", scalar(name if names[name] == 1 else f"{name} {names[name]}")),
            ("kind", "keep-together" if rule.together else "keep-apart"),
            ("strength", rule.strength),
            ("vms", listing(scalar(vm.name) for vm in rule.vms)),
        )
    )


def _host(host: Host, several: bool) -> str:
    return mapping(
        (
            ("name", scalar(host.name)),
            ("cluster", scalar(host.cluster.name) if several else ""),
            ("rack", scalar(host.rack) if host.rack else ""),
            ("sockets", str(host.sockets)),
            ("cores", str(host.cores)),
            ("mhz", str(host.mhz)),
            ("memory", size(host.memory_bytes)),
            ("dom0", _dom0(host)),
            ("cpu_generation", host.generation),
            ("power", host.power_class),
            ("start", "" if host.start else "false"),
        )
    )


def _dom0(host: Host) -> str:
    if not host.dom0_bytes:
        return "none"
    return mapping((("vcpus", "0"), ("memory", size(host.dom0_bytes)), ("measured", "true")))


def _vm(vm: Vm, several: bool, inventory: ImportedInventory) -> str:
    awaits_host = vm.belongs_to_host and vm.host is not None and not vm.host.start
    needs_pin = vm.is_pinned and not any(each.is_local for each in vm.datastores)
    return mapping(
        (
            ("name", scalar(vm.name)),
            ("cluster", scalar(vm.cluster.name) if several else ""),
            ("initial_host", scalar(vm.first_host.name) if vm.first_host is not None else ""),
            ("pinned_to", scalar(vm.host.name) if vm.host is not None and needs_pin else ""),
            ("belongs_to_host", "true" if vm.belongs_to_host else ""),
            ("start", "" if vm.start or awaits_host else "false"),
            ("container", "true" if vm.is_container else ""),
            ("vcpus", str(vm.vcpus)),
            ("mhz", str(vm.mhz)),
            ("memory", size(vm.memory_bytes)),
            ("memory_used", f"{vm.used_percent:g}%"),
            ("memory_reservation", size(vm.reservation_bytes) if vm.reservation_bytes else ""),
            ("workload", _workload(vm, inventory)),
            ("cpu", _cpu(vm)),
            ("volumes", listing(map(_volume, vm.volumes))),
            (
                "nics",
                listing(f"{{network: {scalar(each)}}}" for each in vm.networks)
                if vm.networks
                else "",
            ),
            ("ha", "" if vm.ha else "false"),
            ("restart_priority", "" if vm.priority == "medium" else vm.priority),
            ("on_guest_fault", vm.on_guest_fault),
        )
    )


def _workload(vm: Vm, inventory: ImportedInventory) -> str:
    if vm.trace:
        interval = f"{inventory.loads_interval_s:g}s"
        pairs = ("kind", "trace"), ("file", scalar(vm.trace)), ("interval", interval)
        return mapping((*pairs, ("assumed_peak", vm.assumed_peak)))
    if vm.percent is None:
        return ""
    return mapping(
        (
            ("kind", "constant"),
            ("percent", scalar(float(vm.percent))),
            ("assumed", "true" if vm.start else ""),  # that of one instant tells no peak
        )
    )


def _cpu(vm: Vm) -> str:
    usual = vm.shares in (0, SHARES_PER_VCPU * vm.vcpus)
    pairs = (
        ("shares", "" if usual else str(vm.shares)),
        ("limit", str(vm.limit_mhz or "")),
        ("reservation", str(vm.reservation_mhz or "")),
    )
    return mapping(pairs) if any(value for _, value in pairs) else ""


def _volume(volume: Volume) -> str:
    return mapping(
        (
            ("size", size(volume.size_bytes)),
            ("datastore", "" if volume.datastore is None else scalar(volume.datastore.name)),
            ("thin", "" if volume.thin else "false"),
        )
    )
