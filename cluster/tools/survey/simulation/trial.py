"""One trial of a case, in the datacenter as its file has it or in one with packed hosts."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import NamedTuple

from cluster.simulated.world.pool_access import SimulatedPools
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.runner import in_full, never_interrupted
from cluster.tools.chaos.simulated.settled_datacenter import SettledDatacenter, settled_datacenter
from cluster.tools.survey.analysis.harm import Case, Method, Result
from cluster.tools.survey.analysis.vm_fates import down_until, fates_before_repair
from cluster.tools.survey.simulation.bystanders import PROMPT, Bystanders
from cluster.tools.survey.simulation.left_off import awaits_only_operator
from cluster.tools.survey.simulation.run_monitor import LOOK_S, RunMonitor
from cluster.tools.survey.simulation.shortcuts import depends_on_order, pinned_vms
from cluster.tools.survey.simulation.steady_periods import SteadyOutcomes
from fusion.availability.services.clients import EVERY_S
from fusion.chaos.experiment.evidence import Run
from fusion.health.vm_fates.fates import Until, VmFate
from fusion.policy.recorded_hosts import NEAR_S, ChosenHost
from fusion.spec import Datacenter
from fusion.storage.pool_spec import Condition


class Order(NamedTuple):
    """A case, and the way in which it is tried.

    A packed trial repeats the ``restarts`` after its first failure alone: each VM with its host.
    """

    case: Case
    method: Method
    restarts: tuple[tuple[str, str], ...] = ()


class Worlds:
    """The datacenter as its file has it, and with packed hosts; each is launched when needed."""

    def __init__(
        self, loaded: Loaded, stack: ExitStack, interrupted: Callable[[], bool] = never_interrupted
    ) -> None:
        self.loaded = loaded
        self.interrupted = interrupted
        self._stack = stack
        self._settled: dict[bool, SettledDatacenter] = {}

    def settled(self, method: Method) -> SettledDatacenter:
        packed, loaded = method is Method.PACKED, self.loaded
        if packed not in self._settled:
            if packed:
                hosts = len(loaded.datacenter.all_hosts)
                loaded = replace(
                    loaded, datacenter=replace(loaded.datacenter, hosts_per_actor=hosts)
                )
            launch = settled_datacenter(loaded, interrupted=self._is_interrupted)
            self._settled[packed] = self._stack.enter_context(launch)
        return self._settled[packed]

    def _is_interrupted(self) -> bool:
        return self.interrupted()


class Trial:
    """Tries a case in ``worlds``. Those cannot be sent to a new process, which launches its own:
    the packed one only if it ``packs``.
    """

    def __init__(self, loaded: Loaded, packs: bool, worlds: Worlds | None = None) -> None:
        self.loaded, self.packs, self.worlds = loaded, packs, worlds

    def __reduce__(self) -> tuple[type[Trial], tuple[Loaded, bool]]:
        return Trial, (self.loaded, self.packs)

    def __call__(self, order: Order) -> Result:
        with ExitStack() as stack:
            worlds = self.worlds or Worlds(self.loaded, stack)
            settled = worlds.settled(order.method)
            if order.restarts:
                at_s = settled.world.loop.now_s + NEAR_S  # so they hold for twice that time
                chosen = [ChosenHost(at_s, vm, host) for vm, host in order.restarts]
                settled.world.policies.follow_choices(chosen)
            result = self._run(order.case, order.method, settled)
            is_packed = order.method is Method.PACKED
            if is_packed and depends_on_order(result, pinned_vms(self.loaded.datacenter)):
                return self._run(order.case, Method.SPARED, worlds.settled(Method.SPARED))
            return result

    def _run(self, case: Case, method: Method, settled: SettledDatacenter) -> Result:
        experiment = replace(
            self.loaded.experiment, faults=case.faults(), duration_s=case.end_s, look_s=LOOK_S
        )
        world, pools = settled.world, SimulatedPools(settled.world)
        course = RunMonitor(
            case,
            self.loaded.datacenter,
            lambda: settled.restarts() or pools.stalls(),
            lambda: settled.lacks_room() or _has_slow_guests(world),
            lambda: method is not Method.EXACT and awaits_only_operator(world),
        )
        lost_before = pools.vms_with(Condition.LOST)
        packed = method is Method.PACKED
        if method and settled.has_settled and world.gateway is not None:
            bystanders = Bystanders(world, case, settled.placement(), rough=packed)
            world.gateway.spare_requests(SteadyOutcomes(world, bystanders, course.expects_change))
        elif not packed:
            method = Method.EXACT
        run = settled.run(
            experiment,
            disturbed=True,
            has_epilogue=False,
            repaired=course.repaired,
            finished=course.finished,
            detail=course.choose_detail if method else in_full,
        ).run
        lost = {
            vm: it for vm, it in pools.vms_with(Condition.LOST).items() if vm not in lost_before
        }
        result = Result.of(case, run, outages_last=course.outages_last)
        fates = _fates(result.case, run, self.loaded.datacenter, is_over=course.outages_last)
        fates = down_until(Until.NEVER, lost, fates)
        return replace(result, method=method, lost=lost, fates=fates)


def _fates(case: Case, run: Run, datacenter: Datacenter, *, is_over: bool) -> tuple[VmFate, ...]:
    """Return the fates of VMs. Unless it ``is_over``, a run ends as soon as its services answer."""
    has_ended_early = not is_over and run.lasted_s < case.end_s
    autostarts = {vm.spec.name for vm in datacenter.vms if vm.spec.autostart}
    return fates_before_repair(
        run, case.stuck_s, still_to_start=autostarts if has_ended_early else ()
    )


def _has_slow_guests(world: SimulatedWorld) -> bool:
    """Return whether a host is so busy that its guests may answer too late."""
    prompt_s, agents = PROMPT * EVERY_S, world.supply.living_agents()
    return any(each.guest_service.longest_delay_s(prompt_s) > prompt_s for each in agents)


@contextmanager
def launched(trial: Trial) -> Iterator[Trial]:
    """Yield ``trial`` with its settled datacenters, which it lacks on another machine."""
    with ExitStack() as stack:
        worlds = trial.worlds or Worlds(trial.loaded, stack)
        worlds.settled(Method.EXACT)
        if trial.packs:
            worlds.settled(Method.PACKED)
        yield Trial(trial.loaded, trial.packs, worlds)
