"""Requests to clone VMs, checked before anything begins."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.clones.orders import CloneOrder
from cluster.roles.vrm.clones.procedure import CLONE, DEPLOY, CloneProcedure
from cluster.roles.vrm.clones.template_log import Template, TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.placement.local_places import LocalPlaces
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.configuration import KEPT_HERE
from cluster.roles.vrm.vms.merged_spec import merged_spec
from cluster.roles.vrm.vms.migration_check import check_not_migrating, check_unprotected
from cluster.roles.vrm.vms.program_check import check_clone_name
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from cluster.rpc.field_mask import top_fields
from cluster.rpc.v1 import common_pb2
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.spec import VmSpec, VolumeSpec
from fusion.storage.attached_volumes import PRESENT
from fusion.storage.pool_spec import LOCAL_ROLE
from fusion.vms.clones import CloneSettings, clone_names, spec_to_clone, specs_of_clones
from fusion.vms.rules import check_changeable
from fusion.vms.states import VmState
from fusion.vms.validation import complete_spec


@dataclass(frozen=True, slots=True)
class Changes:
    """Differences of clones from their source: the fields of ``values`` that ``mask`` names."""

    values: common_pb2.VmSpec
    mask: FieldMask

    def check(self, *, count: int, memory: bool) -> None:
        """Raise ``InvalidInput`` where clones cannot differ.

        Those that go on from a stored ``memory`` keep the size and the devices that it knows.
        """
        fields = top_fields(self.mask)
        check_changeable("clone", sorted(fields), VmState.STOPPED)
        if memory and not fields <= KEPT_HERE:
            raise InvalidInput(
                "changes: clones with memory keep their source's settings; clone a snapshot "
                "without memory, or change the clones once they are stopped"
            )
        if count > 1 and any(card.address for card in self.values.vnics):
            raise InvalidInput("changes: multiple clones can't share an address; don't specify one")

    def apply(self, spec: VmSpec) -> VmSpec:
        return merged_spec(spec, self.values, self.mask) if self.mask.paths else spec


@dataclass(eq=False)
class Clones:
    """Clones VMs. Raises ``FusionError``, with nothing changed, where that is not possible."""

    core: Core
    _: KW_ONLY
    log: SnapshotLog
    arrays: ArrayClient
    procedure: CloneProcedure
    places: LocalPlaces
    templates: TemplateLog
    check_cards: CheckCards

    def __post_init__(self) -> None:
        for kind in (CLONE, DEPLOY):
            self.core.kinds.register(kind, self.procedure.resume, self.procedure.cancel)

    def clone(
        self, vm: Vm, snapshot: str, wanted: CloneSettings, request_id: str, changes: Changes
    ) -> Task:
        """Clone a VM as it is now, or as it was in a snapshot."""
        return self.clone_image(vm, self.image_of(vm, snapshot), wanted, request_id, changes)

    def clone_image(
        self,
        vm: Vm,
        image: VmSnapshot | None,
        wanted: CloneSettings,
        request_id: str,
        changes: Changes,
    ) -> Task:
        """Clone a VM as it was in ``image``, or as it is now without one."""
        spec = spec_in(image) if image else spec_to_clone(vm.spec, vm.spec, PRESENT)
        self._check_stays(vm)
        check_clone_name(self.core, vm, wanted.name)
        specs = self._checked_specs(spec, wanted, changes, memory=_has_memory(image))
        with self.core.store.transaction():
            order = self._order(vm, image, specs, wanted)
            task = self.core.tasks.open(CLONE, vm.id, vm.name, request_id, mode=order.packed())
            self.procedure.begin(task, image)
        return task

    def deploy(
        self, template: Template, wanted: CloneSettings, request_id: str, changes: Changes
    ) -> Task:
        """Make VMs from a template."""
        name, image = template.name, template.image
        spec = spec_to_clone(template.spec, image.vm.spec, image.number)  # they may have grown
        self._check_stays(image.vm)
        check_clone_name(self.core, image.vm, wanted.name)
        specs = self._checked_specs(spec, wanted, changes, memory=image.memory)
        with self.core.store.transaction():
            order = self._order(image.vm, image, specs, wanted)
            task = self.core.tasks.open(DEPLOY, name, name, request_id, mode=order.packed())
            if order.linked:
                clones = order.clones(self.core.inventory)
                self.templates.add_clones(name, clones, follow=order.links_one)
            self.procedure.begin(task, image)
        return task

    def image_of(self, vm: Vm, snapshot: str) -> VmSnapshot | None:
        """Return the named snapshot of ``vm``; ``None`` for the VM as it is now.

        Raises ``NotFound``, and ``Refused`` if the VM cannot be cloned, or not now.
        """
        if vm.spec.passthrough_gpu:
            raise Refused(
                blocked_by(
                    ObstacleKind.DEVICE,
                    f"VM {vm.title} uses its host's {vm.spec.gpu} GPU, which can't be shared with "
                    "another VM",
                )
            )
        if not vm.spec.volumes:
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} has no volumes, so there is nothing to clone",
                )
            )
        check_no_member(vm, NotForMembers.CLONE)
        vm.holds.check(vm.title, Hold.CHANGE)
        if snapshot:
            return self.log.ready(vm, snapshot)
        check_not_migrating(vm, self.core.migrations)
        check_unprotected(vm)
        if vm.state not in (VmState.RUNNING, VmState.STOPPED):
            raise Refused(
                f"VM {vm.title} is {vm.state}; clone it while it is running or stopped, or clone "
                "one of its snapshots"
            )
        return None

    def _order(
        self, source: Vm, image: VmSnapshot | None, specs: Sequence[VmSpec], wanted: CloneSettings
    ) -> CloneOrder:
        """Create the VMs of an order, and return it."""
        clones = self.core.inventory.catalog.create([(spec, "") for spec in specs])
        for vm in clones:
            self.core.inventory.epochs.raise_epoch(vm)
        return CloneOrder(
            source=source.number,
            first=clones[0].number,
            count=len(clones),
            linked=wanted.linked,
            start=wanted.start,
            memory=_has_memory(image),
            datastore=wanted.datastore and specs[0].volumes[0].datastore,
            host=wanted.host,
            is_test=wanted.is_test,
        )

    def _checked_specs(
        self, spec: VmSpec, wanted: CloneSettings, changes: Changes, *, memory: bool
    ) -> list[VmSpec]:
        """Return the specifications of the clones. Raises ``InvalidInput`` and ``NotFound``."""
        names = clone_names(wanted.name, wanted.count)
        taken = [name for name in names if self.core.inventory.vm_named(name) is not None]
        if taken:
            verb = "is already a VM named" if len(taken) == 1 else "are already VMs named"
            raise InvalidInput(f"name: there {verb} {some_of(taken)}; choose another name")
        array = self._array_of(spec, wanted.datastore)
        changes.check(count=wanted.count, memory=memory)
        specs = [*map(changes.apply, specs_of_clones(spec, wanted, array, memory=memory))]
        if spec.local_host:
            volumes = self._local_volumes(spec, specs[0], linked=wanted.linked or memory)
            specs = [replace(each, volumes=volumes) for each in specs]
        for volume in specs[0].volumes:
            self.arrays.catalog.check_admits(volume.datastore)
        cluster = self.core.inventory.cluster(specs[0].cluster)
        hosts = [host.spec for host in self.core.inventory.hosts_of(cluster.name)]
        specs = [each.in_cluster(cluster) for each in specs]
        complete_spec(specs[0], hosts)
        self.check_cards(specs[0], None)
        if wanted.host:
            self._check_host(specs[0], wanted.host)
        return specs

    def _check_host(self, clone: VmSpec, name: str) -> None:
        """Raise ``InvalidInput`` if the host could never start the clone."""
        if self.core.inventory.host(name).spec.cluster != clone.cluster:
            raise InvalidInput(f"host: {name} is not in cluster {clone.cluster}")
        if clone.local_host not in ("", name):
            raise InvalidInput(
                f"host: {name} can't access disks that are local to {clone.local_host}; choose "
                "another host or datastore"
            )

    def _check_stays(self, source: Vm) -> None:
        """Raise ``Refused`` while the images of ``source`` may be on their way to another host."""
        if source.spec.local_host:
            check_not_migrating(source, self.core.migrations)

    def _local_volumes(
        self, source: VmSpec, clone: VmSpec, *, linked: bool
    ) -> tuple[VolumeSpec, ...]:
        """Return the volumes for clones of an image on local datastores."""
        for volume in source.volumes:
            self.places.check_usable(volume)
        if linked:
            beside = self.arrays.catalog.on_host(clone.volumes, source.local_host)
            clone = replace(clone, volumes=beside)
        clone = self.places.placed(clone)
        if linked and clone.local_host != source.local_host:
            raise InvalidInput(
                f"datastore: the clones would read an image that is local to {source.local_host}; "
                "choose a datastore on that host, or create full clones without memory"
            )
        return clone.volumes

    def _array_of(self, spec: VmSpec, datastore: str) -> str:
        """Return the array of ``datastore``, which has to be that of the image."""
        if not datastore:
            return ""
        is_entry = self.arrays.catalog.needs_host(datastore)
        array = LOCAL_ROLE if is_entry else self.arrays.array_of.get(datastore)
        if array is None:
            known = ", ".join(self.arrays.array_of)
            raise InvalidInput(f"datastore: {datastore!r} not found; available: {known}")
        if spec.arrays != (array,):
            raise InvalidInput(
                f"datastore: {datastore} is on storage {array}, but the image is on "
                f"{' and '.join(spec.arrays)}; an array can only clone to its own datastores"
            )
        return array


def spec_in(image: VmSnapshot) -> VmSpec:
    """Return the specification of VMs that are made from ``image``, and fit its memory."""
    return spec_to_clone(image.spec or image.vm.spec, image.vm.spec, image.number)


def _has_memory(image: VmSnapshot | None) -> bool:
    return image is not None and image.memory
