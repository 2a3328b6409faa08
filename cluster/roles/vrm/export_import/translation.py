"""Specification of an imported VM, with the names of this datacenter."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import InitVar, dataclass, replace

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.rpc.convert import vm_from_message
from cluster.rpc.v1 import transfers_pb2 as pb
from fusion.errors import FusionError, InvalidInput
from fusion.hosts.cpu_models import has_all_of
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.vm_cards import group_of
from fusion.spec import HostSpec, VmSpec, Vnic, VolumeSpec
from fusion.storage.catalog import Catalog
from fusion.storage.local_volumes import entry_of


@dataclass(eq=False)
class _Names:
    """Names of one kind of object: those of the export, and those to be used here.

    ``problems`` gets a sentence for each that does not exist here. No ``known`` names: all exist.
    """

    noun: str
    option: str
    mappings: InitVar[Iterable[pb.NameMapping]]
    known: Collection[str]
    problems: list[str]

    def __post_init__(self, mappings: Iterable[pb.NameMapping]) -> None:
        self._to = {mapping.exported: mapping.here for mapping in mappings}
        self._seen: dict[str, str] = {}

    def here(self, name: str, default: str = "") -> str:
        """Return the name to be used in place of ``name``; without a mapping, any ``default``."""
        if name in self._seen:
            return self._seen[name]
        there = self._seen[name] = self._to.get(name, self._to.get("", default or name))
        if self.known and there not in self.known:
            example = f"{name}=NAME" if name else "NAME"
            self.problems.append(
                f"{self.noun} {there!r} not found here; pass {self.option} {example}, using "
                f"one of {', '.join(self.known)}"
            )
        return there

    def check_used(self) -> None:
        """Report mappings of names that the export does not have."""
        for name in self._to:
            if name and name not in self._seen:
                had = ", ".join(filter(None, self._seen)) or "none"
                self.problems.append(
                    f"{self.option}: {self.noun} {name!r} not found in the export; it has {had}"
                )


@dataclass(eq=False)
class Translation:
    """Replaces the names in exports by those of this datacenter, and reports what is missing."""

    inventory: Inventory
    catalog: Catalog
    network: Callable[[], NetworkConfig | None]

    def spec(self, order: pb.ImportOrder) -> VmSpec:
        """Return the specification of the new VM.

        Raises ``InvalidInput`` with a line for each problem.
        """
        problems: list[str] = []
        try:
            spec = vm_from_message(order.vm.spec)
        except (FusionError, LookupError, ValueError) as problem:
            raise InvalidInput(f"the VM specification is damaged: {problem}") from None
        cluster = self._cluster(order.cluster or spec.cluster, order.cluster, problems)
        hosts = [host.spec for host in self.inventory.hosts_of(cluster)]
        known = [*self.catalog.entries, *self.catalog.array_of]
        datastores = _Names("datastore", "--datastore", order.datastores, known, problems)
        volumes = tuple(
            VolumeSpec(
                datastores.here(volume.datastore, entry_of(volume.datastore, volume.host)),
                "",
                volume.size_bytes,
                volume.thin,
                volume.qos,
                disk=volume.disk,
            )
            for volume in spec.volumes
        )
        datastores.check_used()
        spec = replace(
            spec,
            name=order.name or spec.name,
            cluster=cluster,
            volumes=volumes,
            vnics=self._cards(spec.vnics, order, hosts, problems),
            pinned_to=order.pinned_to if order.HasField("pinned_to") else spec.pinned_to,
            belongs_to_host=False,
        )
        if spec.pinned_to and hosts and all(host.name != spec.pinned_to for host in hosts):
            problems.append(
                f"the VM is pinned to host {spec.pinned_to!r}, which is not in cluster {cluster}; "
                "pass --host NAME or --host any"
            )
        self._check_processors(order.vm, cluster, hosts, problems)
        if problems:
            raise InvalidInput("\n".join(problems))
        return spec

    def _cluster(self, name: str, wanted: str, problems: list[str]) -> str:
        """Return the cluster ``name``, or the only one if none was requested."""
        known = self.inventory.clusters
        if name in known:
            return name
        if not wanted and len(known) == 1:
            return next(iter(known))
        names = ", ".join(known)
        problems.append(f"cluster {name!r} not found here; pass --cluster with one of {names}")
        return name

    def _cards(
        self,
        cards: Sequence[Vnic],
        order: pb.ImportOrder,
        hosts: Sequence[HostSpec],
        problems: list[str],
    ) -> tuple[Vnic, ...]:
        """Return the network cards. Without a distributed switch, they have only networks."""
        every = () if any(not host.networks for host in hosts) else hosts
        attached = dict.fromkeys(network for host in every for network in host.networks)
        networks = _Names("network", "--network", order.networks, attached, problems)
        config = self.network()
        groups = [name for name in (config.port_groups if config else ()) if name != GATEWAY]
        port_groups = _Names("port group", "--port-group", order.port_groups, groups, problems)
        security = _Names(
            "security group",
            "--security-group",
            order.security_groups,
            config.security_groups if config else (),
            problems,
        )
        translated = []
        for card in cards:
            network = networks.here(card.network) if card.network else ""
            if config is None:
                translated.append(Vnic(network, card.kind, queues=card.queues, number=card.number))
                continue
            translated.append(
                replace(
                    card,
                    network=network,
                    port_group=port_groups.here(group_of(card)),
                    security_groups=tuple(security.here(name) for name in card.security_groups),
                    address="" if order.new_addresses else card.address,
                    mac="" if order.new_addresses else card.mac,
                )
            )
        for names in (networks, port_groups, security):
            names.check_used()
        return tuple(translated)

    def _check_processors(
        self, vm: pb.ExportedVm, cluster: str, hosts: Sequence[HostSpec], problems: list[str]
    ) -> None:
        """Report a cluster whose hosts all lack instructions that the running guest may use."""
        if not vm.memory or not vm.cpu_generation or cluster not in self.inventory.clusters:
            return
        baseline = self.inventory.clusters[cluster].cpu_baseline
        there = [baseline] if baseline else [host.cpu_generation for host in hosts]
        if not any(has_all_of(generation, vm.cpu_generation) for generation in there):
            problems.append(
                f"the guest may be using the full {vm.cpu_generation} instruction set, which no "
                f"host in cluster {cluster} supports; choose another --cluster, or export the VM "
                "without --memory"
            )
