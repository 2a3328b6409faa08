"""Changes of a VM's specification: checked, stored, sent to its host, rolled back on a failure."""

from __future__ import annotations

import base64
import json
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, replace

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.agents.array_client import ArrayUnavailable
from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.definitions import check_definition
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.merged_spec import merged_spec, with_shares
from cluster.roles.vrm.vms.migration_check import check_not_migrating
from cluster.roles.vrm.vms.needs_check import check_needs
from cluster.roles.vrm.vms.program_check import check_no_program
from cluster.roles.vrm.vms.restart_changes import RestartChanges
from cluster.rpc import convert
from cluster.rpc.field_mask import merge, top_fields
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.programs.data import NotWithProgram
from fusion.spec import CpuQos, VmSpec
from fusion.storage.swap_files import unreserved_bytes
from fusion.vms.hot_plug.growth import Room, check_growth
from fusion.vms.hot_plug.hot_plug import Split, split
from fusion.vms.rules import (
    CHANGEABLE,
    HOT_PLUGGED,
    changed_fields,
    check,
    check_changeable,
    violations,
)
from fusion.vms.setting_texts import stated_fields, value_text
from fusion.vms.states import ON_HOST, VmState
from fusion.vms.validation import check_spec

#: Kinds of tasks: of changes of the CPU settings alone, and of all others.
SET_CPU, RECONFIGURE = "vm.set-cpu", "vm.reconfigure"
KINDS = (SET_CPU, RECONFIGURE)

#: Fields that only the VRM uses.
KEPT_HERE = frozenset({"hibernation", "labels", "autostart_delay_s", "boot_needs_timeout_s"})


def kind_of(mask: FieldMask) -> str:
    """Return the kind of the task that changes the fields of ``mask``."""
    return SET_CPU if top_fields(mask) == {"cpu"} else RECONFIGURE


@dataclass(eq=False)
class VmConfiguration:
    """Changes the fields of VMs that ``fusion.vms.rules.CHANGEABLE`` lists."""

    core: Core
    _: KW_ONLY
    agents: AgentClient
    admission: AdmissionControl
    check_cards: CheckCards
    cards_changed: Callable[[Vm], object] = lambda vm: None  # gives them ports

    def __post_init__(self) -> None:
        #: Changes that guests do not accept while they run.
        self._later = RestartChanges(self.core, self._reconfigure_booting)

    def reconfigure(
        self,
        vm: Vm,
        values: common_pb2.VmSpec,
        mask: FieldMask,
        request_id: str,
        *,
        at_restart: bool = False,
        definition: str | None = None,
    ) -> Task:
        """Change the fields of ``vm`` that ``mask`` names to those of ``values``, and its
        ``definition`` if there is a new one.

        The size of a running VM changes at its next restart if its guest does not accept the
        change, or ``at_restart`` is given.

        Raises ``InvalidInput`` where a field is fixed or breaks a rule, or the VM would fit no host
        of the cluster. Raises ``Refused`` where the VM has to be stopped first, is busy, does not
        fit its host, or the cluster would keep too little room for failures.
        """
        check_definition(definition or "")
        after = merged_spec(vm.spec, values, mask)
        if top_fields(mask) <= KEPT_HERE:
            return self._keep(vm, after, request_id, definition)
        plugged = [field for field in changed_fields(vm.spec, after) if field in HOT_PLUGGED]
        split = Split(plugged, [])
        if plugged and vm.state in ON_HOST:
            self._check_possible(after)  # a VM that stops for an impossible size stops for nothing
            split = Split([], plugged) if at_restart else self._split(vm, after, plugged)
        if split.at_restart:
            if "vnics" in split.at_restart:
                self.check_cards(after, vm)
            paths = [path for path in mask.paths if path not in split.at_restart]
            after = merged_spec(vm.spec, values, FieldMask(paths=paths))
        self._check(vm, after, mask)
        later = self._later.spec_after(vm, after, top_fields(mask))
        if split.at_restart:
            later = merged_spec(later, values, FieldMask(paths=split.at_restart))
        self._check_later(after, later)
        with self.core.store.transaction():
            self._later.drop(vm, [*top_fields(mask)])
            if split.at_restart:
                self._later.add(vm, values, split.at_restart)
            if definition is not None:
                self.core.inventory.definitions.save(vm.number, definition)
            return self._begin(vm, after, kind_of(mask), request_id)

    def scale(self, vm: Vm, vcpus: int) -> Task:
        """Give a running VM a number of ``vcpus`` within its bounds, which fit a host.

        Many VMs change at a time, so this leaves out what the bounds ensure. Raises as
        ``reconfigure`` does.
        """
        after = with_shares(vm.spec, replace(vm.spec, vcpus=vcpus))
        check(vm.title, violations(after))
        self._check_free(vm)
        self._check_room(vm, after)
        with self.core.store.transaction():
            return self._begin(vm, after, RECONFIGURE, "")

    @property
    def waiting(self) -> int:
        """Number of VMs with changes that wait for their next restart."""
        return len(self._later)

    def spec_after_restart(self, vm: Vm) -> VmSpec:
        """Return the specification of ``vm`` with the changes that wait for its next restart."""
        return self._later.spec_after(vm)

    def _split(self, vm: Vm, after: VmSpec, fields: list[str]) -> Split:
        """Return which ``fields`` of a VM on a host change now. Raises ``Refused``."""
        if vm.state is not VmState.RUNNING:
            raise Refused(
                f"{fields[0]}: VM {vm.title} is {vm.state}, and only running or stopped VMs can "
                "be resized; wait, or add --at-restart"
            )
        return split(vm.title, vm.spec, after, fields)

    def _reconfigure_booting(self, vm: Vm, values: common_pb2.VmSpec, mask: FieldMask) -> Task:
        """Change a VM whose guest boots again, and so takes any change."""
        after = merged_spec(vm.spec, values, mask)
        self._check(vm, after, mask)
        with self.core.store.transaction():
            return self._begin(vm, after, RECONFIGURE, "")

    def _begin(self, vm: Vm, after: VmSpec, kind: str, request_id: str) -> Task:
        """Store a change that was checked, and begin to apply it."""
        before, reserve = vm.spec, self.admission.hosts_for_change(vm, after)
        if reserve:
            self.core.hooks.reserve_needed(vm, reserve)
        task = self.core.tasks.open(kind, vm.id, vm.name, request_id, mode=_stored(before, after))
        self.core.inventory.catalog.configure(vm, after, unsure=vm.host is not None)
        vm.holds.take(task, Hold.CHANGE)
        self.core.spawn(self._apply(vm, before, task))
        return task

    def _keep(self, vm: Vm, after: VmSpec, request_id: str, definition: str | None) -> Task:
        """Store fields that hosts do not need, at once and in every state of the VM."""
        vm.holds.check(vm.title, Hold.CHANGE)
        self._check_possible(after)
        check_needs(self.core, after, vm)
        changed = changed_fields(vm.spec, after)
        with self.core.store.transaction():
            task = self.core.tasks.open(RECONFIGURE, vm.id, vm.name, request_id)
            self.core.inventory.catalog.configure(vm, after, unsure=vm.cpu_unsure)
            what = self._described(vm, changed or ["hibernation"])
            if definition is not None:
                self.core.inventory.definitions.save(vm.number, definition)
                what = what if changed else "definition updated by a client"
            self.core.tasks.succeed(task)
            text = f"VM {vm.title}: {what}"
            self.core.events.emit_about(vm, Severity.INFO, RECONFIGURE, text, task=task)
        return task

    async def resume(self, vm: Vm, task: Task) -> None:
        """Finish ``task``, which a restart of the VRM interrupted: send the stored values again."""
        await self._apply(vm, _restored(task.mode, vm.spec), task)

    def _check(self, vm: Vm, spec: VmSpec, mask: FieldMask) -> None:
        # A fixed field is refused by name even where its value stays the same.
        fixed = [field for field in sorted(top_fields(mask)) if field not in CHANGEABLE]
        check_changeable(vm.title, fixed, vm.state)
        if vm.spec.belongs_to_host and spec.pinned_to != vm.spec.pinned_to:
            raise Refused(
                blocked_by(
                    ObstacleKind.PINNED,
                    f"VM {vm.title} belongs to host {vm.spec.pinned_to}, so it can't be assigned "
                    "to another",
                )
            )
        if vm.awaits_host and spec.counted_bytes > vm.spec.counted_bytes:
            raise Refused(
                f"VM {vm.title} will restart with its host at its current size; stop it first"
            )
        if spec.disk_timeout_s:
            check_no_program(self.core, vm, NotWithProgram.DISK_TIMEOUT)
        check_needs(self.core, spec, vm)
        self._check_free(vm)
        if vm.state is VmState.HIBERNATED:
            raise Refused(f"VM {vm.title} is hibernated with its current settings; wake it first")
        if vm.state is VmState.UNKNOWN:
            raise Refused(
                f"the state of VM {vm.title} is unknown; wait until its host reports again"
            )
        # A VM that waits for its restart is about to start with the present values.
        state = VmState.FAULT_RESUMING if vm.failing_over else vm.state
        check_changeable(vm.title, changed_fields(vm.spec, spec), state)
        self._check_possible(spec)
        if spec.vnics != vm.spec.vnics:
            self.check_cards(spec, vm)
        self._check_room(vm, spec)

    def _check_free(self, vm: Vm) -> None:
        """Raise ``Refused`` while another procedure changes ``vm`` or moves it."""
        vm.holds.check(vm.title, Hold.CHANGE)
        check_not_migrating(vm, self.core.migrations)

    def _check_room(self, vm: Vm, spec: VmSpec) -> None:
        """Raise ``Refused`` if the host or the cluster of ``vm`` lacks room for ``spec``."""
        if vm.host is None:
            return
        figures, row = self.core.inventory.host_figures, vm.host.row
        left = Room(
            cpu_mhz=float(figures.cpu_mhz[row] - figures.cpu_reserved_mhz[row]),
            gpus=int(figures.gpus[row] - figures.gpus_used[row]),
            functions=int(figures.functions[row] - figures.functions_used[row]),
            frames_bytes=int(figures.frames_bytes[row] - figures.memory_reserved_bytes[row]),
            memory_bytes=int(figures.memory_bytes[row] - figures.memory_committed_bytes[row]),
        )
        hosts = self.core.inventory.hosts_of(spec.cluster)
        check_growth(vm.spec, spec, vm.host.spec, left, (host.spec for host in hosts))
        self.admission.check_change(vm, spec)

    def _check_possible(self, spec: VmSpec) -> None:
        """Raise ``InvalidInput`` if ``spec`` breaks a rule, or fits no host of its cluster."""
        check_spec(spec, [host.spec for host in self.core.inventory.hosts_of(spec.cluster)])

    def _check_later(self, now: VmSpec, later: VmSpec) -> None:
        """Raise ``InvalidInput`` if changes that wait for a restart are impossible with ``now``."""
        if later == now:
            return
        try:
            self._check_possible(later)
        except InvalidInput as error:
            raise InvalidInput(
                f"after the next restart, when pending changes apply: {error}"
            ) from None

    async def _apply(self, vm: Vm, before: VmSpec, task: Task) -> None:
        changed = stated_fields(before, vm.spec)
        try:
            if unreserved_bytes(vm.spec) > unreserved_bytes(before):
                for lack in (await self.core.swap_files.allocate([vm])).values():
                    raise lack
            await self._send(vm)
        except FusionError as error:
            # The agent may have applied the change, without an answer or before a restart of the
            # VRM; it gets the old values later.
            unsure = isinstance(error, AgentUnavailable | ArrayUnavailable)
            self.core.inventory.catalog.configure(vm, before, unsure=unsure)
            self.core.tasks.fail(task, str(error))
            subject = "CPU settings" if task.kind == SET_CPU else "settings"
            severity, message = Severity.ERROR, f"{subject} of VM {vm.title}: {error}"
        else:
            self.core.tasks.succeed(task)
            severity, message = Severity.INFO, f"VM {vm.title}: {self._described(vm, changed)}"
            if "vnics" in changed:
                self.cards_changed(vm)
        finally:
            vm.holds.drop(task)
        self.core.events.emit_about(vm, severity, task.kind, message, task=task)
        if vm.cpu_unsure and vm.host is not None and vm.host.reachable:
            self.core.spawn(self._send_again(vm))  # the host registered before the doubt was stored

    def _described(self, vm: Vm, changed: list[str]) -> str:
        """Return the new values of the ``changed`` fields, or those that wait for the next restart.

        Of an unchanged VM, these are the CPU settings.
        """
        later = self._later.spec_after(vm)
        waiting = [] if changed else stated_fields(vm.spec, later)
        if waiting:
            return (
                f"at its next restart: {', '.join(value_text(later, field) for field in waiting)}"
            )
        return ", ".join(value_text(vm.spec, field) for field in changed or ["cpu"])

    async def _send(self, vm: Vm) -> None:
        """Send the stored specification to the host that holds the VM, if any."""
        if vm.operation is not None and vm.operation.unanswered:
            await vm.operation.answered.wait()  # a start under way carries the earlier values
        epoch = vm.epoch
        if vm.host is not None and vm.state in ON_HOST:
            try:
                await self.agents.reconfigure(vm.host, vm)
            except FusionError:
                if vm.epoch == epoch and vm.host is not None and vm.state in ON_HOST:
                    raise
                # The VM stopped during the call: its next start uses the stored values.
                if vm.spec.fault_tolerance is not None:  # or its standby continues it without them
                    await self._send(vm)
                    return
        if vm.number in self.core.inventory.vms:
            self.core.inventory.catalog.configure(vm, vm.spec, unsure=False)

    def resend(self, host: Host) -> None:
        """Send ``host``, which registered again, the specifications that it may not have."""
        for vm in self.core.inventory.vms_on(host):
            if vm.cpu_unsure and vm.holds.holder(Hold.CHANGE) is None:
                self.core.spawn(self._send_again(vm))

    async def _send_again(self, vm: Vm) -> None:
        try:
            await self._send(vm)
        except FusionError as error:
            message = f"the CPU settings for VM {vm.title} haven't reached its host yet: {error}"
            self.core.events.emit_about(vm, Severity.WARNING, "vm.set-cpu", message)


def _stored(before: VmSpec, after: VmSpec) -> str:
    """Return the text that a task keeps for the rollback: the old values of the changed fields.

    Workloads can be long traces, and thousands of ended tasks are kept.
    """
    mask = FieldMask(paths=changed_fields(before, after))
    old = vrm_pb2.ReconfigureVmOrder(mask=mask)
    mask.MergeMessage(convert.vm_to_message(before), old.spec)
    return base64.b64encode(old.SerializeToString()).decode()


def _restored(text: str, spec: VmSpec) -> VmSpec:
    """Return ``spec`` with the old values in ``text``.

    Earlier versions stored a list of shares, limit and reservation.
    """
    if not text.startswith("["):
        old = vrm_pb2.ReconfigureVmOrder.FromString(base64.b64decode(text))
        return merge(spec, old.spec, old.mask)
    shares, limit_mhz, reservation_mhz = json.loads(text)
    return spec.with_cpu(CpuQos(shares, limit_mhz, reservation_mhz))
