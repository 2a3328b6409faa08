"""Orders about fault tolerance: each is checked and stored, and then followed as a task."""

from __future__ import annotations

from dataclasses import KW_ONLY, asdict, dataclass, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.forecasts import forecast as forecast_of
from cluster.roles.vrm.fault_tolerance.keeper import PROTECTED, PairKeeper
from cluster.roles.vrm.fault_tolerance.placing import StandbyPlacing
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.pair_log import Pair
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc import convert
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.policy.migration_checks import Check, refusal
from fusion.settings.fault_tolerance import PairSettings, pair_violations
from fusion.vms.rules import check
from fusion.vms.states import VmState

#: States of VMs that run again only once somebody wants that.
_AT_REST = (VmState.STOPPED, VmState.HIBERNATED, VmState.PAUSED)

PROTECT, UNPROTECT, SWITCH = "vm.protect", "vm.unprotect", "vm.switch"


@dataclass(eq=False)
class PairOrders:
    """Protects VMs, ends that, and has standbys take over.

    Each request raises ``FusionError``, with nothing changed, if it is not possible.
    """

    core: Core
    _: KW_ONLY
    keeper: PairKeeper
    placing: StandbyPlacing
    planner: MigrationPlanner
    speed: float

    def __post_init__(self) -> None:
        for kind in (PROTECT, UNPROTECT, SWITCH):
            self.core.kinds.register(kind, self._resume)

    def protect(self, vm: Vm, host: Host | None, settings: PairSettings, request_id: str) -> Task:
        """Protect a running VM from now on, at first by a standby on ``host`` if one is given."""
        self._check_settings(vm, settings)
        if vm.spec.fault_tolerance is not None:
            raise Refused(f"VM {vm.title} is already protected; 'fusion ft list' shows its standby")
        self._check_idle(vm)
        self._choose(vm, host)
        with self.core.store.transaction():
            task = self.core.tasks.open(PROTECT, vm.id, vm.name, request_id)
            pair = self.core.pairs.add(vm, self.core.clock.now())
            pair.named = host
            spec = replace(vm.spec, fault_tolerance=settings)
            self.core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
        self.keeper.keep([vm])
        self.core.spawn(self._end_when_protected(vm, task))
        return task

    def plan(self, vm: Vm, host: Host | None, settings: PairSettings) -> pb.ProtectionPlan:
        """Return the plan that ``protect`` would follow, without a standby if no host is suitable.

        Raises ``InvalidInput``.
        """
        self._check_settings(vm, settings)
        standby, reason = host, ""
        if vm.spec.fault_tolerance is not None:
            reason = f"VM {vm.title} is already protected"
        else:
            try:
                self._check_idle(vm)
                standby = self._choose(vm, host)
            except Refused as why:
                reason = str(why)
        checks, forecast = tuple[Check, ...](), None
        if standby is not None and vm.host is not None:
            forecast = forecast_of(self.planner, vm, vm.host, standby, settings)
            once_on = () if host is standby and reason else (standby,)
            checks = self.planner.checks(vm, standby, once_on=once_on)
            if reason == refusal(checks):  # each of them has its part of it
                reason = ""
        checks = (Check("protection", passed=not reason, reason=reason), *checks)
        return pb.ProtectionPlan(
            vm=vm.id,
            vm_name=vm.name,
            primary=name_of(vm.host),
            standby=name_of(standby),
            checks=[vrm_pb2.MigrationCheck(**asdict(check)) for check in checks],
            forecast=forecast,
            settings=convert.pair_to_message(settings),
        )

    def _choose(self, vm: Vm, named: Host | None) -> Host:
        """Return the host for the first standby of ``vm``, one that is off only if no other is
        suitable. Raises ``Refused`` without any.
        """
        try:
            return self.placing.choose(vm, named)
        except Refused:
            host = self.placing.choose_off(vm, named)
            if host is None:
                raise
            return host

    def unprotect(self, vm: Vm, request_id: str) -> Task:
        """End the protection of a VM, which runs on."""
        self._check_protected(vm)
        vm.holds.check(vm.title, Hold.CHANGE)
        with self.core.store.transaction():
            task = self.core.tasks.open(UNPROTECT, vm.id, vm.name, request_id)
            spec = replace(vm.spec, fault_tolerance=None)
            self.core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
        self.keeper.release(vm)
        self.core.spawn(self._end_when_single(vm, task))
        return task

    def switch(self, vm: Vm, request_id: str) -> Task:
        """Let the standby of a VM continue it, after a last checkpoint."""
        pair = self._check_protected(vm)
        if not pair.under_way or pair.phase != PROTECTED:
            raise Refused(
                f"VM {vm.title} doesn't have a fully synced standby; 'fusion ft list' shows why"
            )
        task = self.core.tasks.open(SWITCH, vm.id, vm.name, request_id)
        self.core.spawn(self._switch(pair, task))
        return task

    # Their tasks

    async def _end_when_protected(self, vm: Vm, task: Task) -> None:
        """End ``task`` when the first standby is complete, or none is wanted any longer."""
        while (pair := self.core.pairs.of(vm)) is not None and vm.spec.fault_tolerance is not None:
            if pair.phase == PROTECTED:
                self.core.tasks.succeed(task)
                return
            if vm.state in _AT_REST:
                self.core.outcomes.fail(
                    task, f"it is now {vm.state}; it will get a standby once it is running", vm
                )
                return
            self.core.tasks.set_wait_reason(task, pair.reason)
            await pair.changed.wait()
        self.core.outcomes.fail(task, "its protection was turned off before it had a standby", vm)

    async def _end_when_single(self, vm: Vm, task: Task) -> None:
        while (pair := self.core.pairs.of(vm)) is not None and vm.spec.fault_tolerance is None:
            await pair.changed.wait()
        self.core.outcomes.succeed(task, f"VM {vm.title} no longer has a standby", vm)

    async def _switch(self, pair: Pair, task: Task) -> None:
        vm, number, takeovers = pair.vm, pair.number, pair.takeovers
        try:
            await self.keeper.switch(pair)
        except FusionError as error:
            self.core.outcomes.fail(task, str(error), vm)
            return
        while pair.number == number and pair.under_way:
            await pair.changed.wait()
        if pair.takeovers > takeovers:
            host = vm.host.name if vm.host is not None else "its standby"
            self.core.outcomes.succeed(task, f"VM {vm.title} was switched over to {host}", vm)
        else:
            self.core.outcomes.fail(task, f"VM {vm.title} stayed where it was: {pair.reason}", vm)

    def _resume(self, task: Task) -> None:
        """Continue a task that a restart of the VRM interrupted."""
        vm = self.core.inventory.known_vm(task.entity)
        if vm is None or task.kind == SWITCH:
            self.core.tasks.fail(task, "the VRM was restarted; 'fusion ft list' shows the outcome")
        elif task.kind == PROTECT:
            self.core.spawn(self._end_when_protected(vm, task))
        else:
            self.core.spawn(self._end_when_single(vm, task))

    # Checks

    def _check_protected(self, vm: Vm) -> Pair:
        pair = self.core.pairs.of(vm)
        if pair is None or vm.spec.fault_tolerance is None:
            raise Refused(
                f"VM {vm.title} is not protected; 'fusion ft list' shows the VMs that are"
            )
        return pair

    def _check_settings(self, vm: Vm, settings: PairSettings) -> None:
        """Raise ``InvalidInput`` unless ``vm`` can ever be protected with ``settings``."""
        gpu, pin, host = vm.spec.passthrough_gpu, vm.spec.pinned_to, vm.spec.local_host
        check(
            vm.title, pair_violations(settings, self.speed, gpu=gpu, pinned_to=pin, local_host=host)
        )
        if not vm.spec.volumes:
            raise InvalidInput(
                f"VM {vm.title} has no volumes, so no array can decide which host owns it; attach "
                "one first"
            )

    def _check_idle(self, vm: Vm) -> None:
        """Raise ``Refused`` unless ``vm`` runs, could migrate, and is idle."""
        self.core.hooks.check_standby(vm)
        if vm.state in (VmState.STOPPED, VmState.HIBERNATED):
            raise Refused(
                f"VM {vm.title} is {vm.state}, and only running VMs can have a standby; start it "
                "first"
            )
        why = refusal(self.planner.checks_of_vm(vm))
        if why:
            raise Refused(why)
        vm.holds.check(vm.title, Hold.CHANGE)
        if vm.operation is not None or vm.state is not VmState.RUNNING:
            raise Refused(f"an operation on VM {vm.title} is in progress; wait for it to finish")
