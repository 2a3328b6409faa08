"""Specifications of VMs whose copies arrive, with the places and names of this datacenter."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.networks.build import Networks
from cluster.roles.vrm.vms.volumes import VmVolumes
from cluster.rpc.convert import vm_from_message
from cluster.rpc.v1 import copies_pb2 as pb
from fusion.errors import InvalidInput
from fusion.networks.card_numbers import by_number
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import Binding
from fusion.networks.vm_cards import cards_of, group_of
from fusion.policy.site_addresses import mapped_address
from fusion.spec import VmSpec, Vnic, VolumeSpec
from fusion.storage.attached_volumes import PRESENT, volumes_in, with_volume
from fusion.storage.local_volumes import entry_of
from fusion.vms.validation import complete_spec

#: Fields of a volume that each datacenter has for itself. No volume shrinks.
_PLACE = ("datastore", "array", "host", "attachment", "id", "size_bytes")


@dataclass(eq=False)
class Descriptions:
    """Translates specifications. All methods raise ``InvalidInput`` if something is missing here.

    A VM gets the cluster and the datastores of the same names, or else the first ones. ``taken``
    collects the addresses of the VMs of one copy, which have no ports yet.
    """

    core: Core
    _: KW_ONLY
    networks: Networks
    volumes: VmVolumes

    def new(self, vm: pb.CopiedVm, places: pb.CopyPlaces, taken: set[str]) -> VmSpec:
        """Return the specification of a VM that is not here yet."""
        spec, clusters = vm_from_message(vm.spec), self.core.inventory.clusters
        cluster = spec.cluster if spec.cluster in clusters else next(iter(clusters))
        hosts = [host.spec for host in self.core.inventory.hosts_of(cluster)]
        try:
            spec = replace(
                spec.in_cluster(self.core.inventory.cluster(cluster)),
                volumes=tuple(map(self._volume, spec.volumes)),
                vnics=self._cards(spec, (), vm.assigned, places, taken),
                pinned_to="",
                belongs_to_host=False,
            )
            spec = self._with_arrays(complete_spec(spec, hosts))
            self.networks.check_cards(spec, None)
        except InvalidInput as problem:
            raise InvalidInput(f"VM {spec.name}: {problem}") from None
        return spec

    def update(
        self,
        vm: pb.CopiedVm,
        here: VmSpec,
        snapshot: int,
        places: pb.CopyPlaces,
        taken: set[str],
    ) -> VmSpec | None:
        """Return the present specification of a VM that is ``here``, with a copy in ``snapshot``.

        Volumes are matched by their indexes. ``None`` if that copy has one which the VM lacks now,
        so that it has to be made anew.
        """
        spec, kept = vm_from_message(vm.spec), volumes_in(here, snapshot or PRESENT)
        wanted = dict(spec.indexed_volumes())
        if any(at not in wanted or wanted[at].thin != own.thin for at, own in kept.items()):
            return None
        host = here.only_host
        try:
            for index in [index for index in wanted if index not in kept]:
                alone = replace(here, volumes=(self._volume(wanted[index]),), pinned_to=host)
                (added,) = self._with_arrays(alone).volumes
                spec, host = with_volume(spec, index, added), host or added.host
            cards = self._cards(spec, here.vnics, vm.assigned, places, taken)
        except InvalidInput as problem:
            raise InvalidInput(f"VM {spec.name}: {problem}") from None
        spec = spec.in_cluster(self.core.inventory.cluster(here.cluster))
        if here.belongs_to_host:  # the other site may have changed what that implies
            spec = replace(spec, ha=False, autostart=True)
        return replace(
            spec, vnics=cards, pinned_to=here.pinned_to, belongs_to_host=here.belongs_to_host
        )

    def _volume(self, volume: VolumeSpec) -> VolumeSpec:
        catalog = self.volumes.arrays.catalog
        name = entry_of(volume.datastore, volume.host)  # this site chooses among its own hosts
        admitted = name in catalog.admitting() or catalog.needs_host(name)
        return replace(volume, datastore=name if admitted else "", host="")

    def _with_arrays(self, spec: VmSpec) -> VmSpec:
        """Return ``spec`` with the array of each volume, which keeps its index and its name."""
        pairs = zip(self.volumes.with_volumes(spec).volumes, spec.volumes, strict=True)
        volumes = (replace(own.with_data_of(it), index=it.index, name=it.name) for own, it in pairs)
        return replace(spec, volumes=tuple(volumes))

    def _cards(
        self,
        spec: VmSpec,
        before: Sequence[Vnic],
        assigned: Sequence[int],
        places: pb.CopyPlaces,
        taken: set[str],
    ) -> tuple[Vnic, ...]:
        """Return the network cards of a VM, which had those ``before`` here."""
        if self.networks.switch is None:
            return tuple(
                Vnic(card.network, card.kind, queues=card.queues, number=card.number)
                for card in spec.vnics
            )
        former = by_number(before)
        cards = cards_of(spec) if spec.vnics or places.port_groups else {}
        return tuple(
            self._card(card, former.get(k), places, taken, named=k not in assigned)
            for k, card in cards.items()
        )

    def _card(
        self,
        card: Vnic,
        former: Vnic | None,
        places: pb.CopyPlaces,
        taken: set[str],
        *,
        named: bool,
    ) -> Vnic:
        switch = self.networks.switch
        assert switch is not None
        config, there = switch.configuration.config, group_of(card)
        # Several port groups may stand for one: then a card stays where it was.
        groups = [each.here for each in places.port_groups if each.exported == there] or [there]
        stays = former is not None and group_of(former) in groups
        group = group_of(former) if former is not None and stays else groups[0]
        if group not in config.port_groups or group == GATEWAY:
            known = ", ".join(name for name in config.port_groups if name != GATEWAY)
            raise InvalidInput(
                f"port group {group!r} not found; pass --port-group {there}=NAME, using one of "
                f"{known}"
            )
        for name in card.security_groups:
            if name not in config.security_groups:
                raise InvalidInput(f"security group {name!r} not found; create it first")
        address = former.address if former is not None and stays else ""
        subnet, binding = config.port_groups[group].subnet, config.port_groups[group].binding
        # An address that the other datacenter has only assigned replaces none that the card has
        # here. With dynamic binding, nothing would keep it free until the VM starts.
        if card.address and subnet and (named or (not stays and binding is Binding.STATIC)):
            wanted = mapped_address(card.address, config.subnets[subnet].network)
            if wanted not in taken and switch.ports.is_free(group, wanted):
                taken.add(address := wanted)
        return replace(card, port_group=group, address=address)


def with_places(wanted: VmSpec, here: VmSpec) -> VmSpec:
    """Return ``wanted`` on the volumes of ``here``, which may have moved, or be larger.

    Everything about a volume but its place follows the other datacenter.
    """
    pairs = zip(wanted.volumes, here.volumes, strict=True)
    volumes = (replace(it, **{name: getattr(own, name) for name in _PLACE}) for it, own in pairs)
    return replace(wanted, volumes=tuple(volumes))
