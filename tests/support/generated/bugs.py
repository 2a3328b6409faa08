"""Defects of measurements and views, each planted in the product for the time of a block."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from functools import cache
from pathlib import Path
from unittest import mock

from cluster.api.worlds import forecasting, simulating
from cluster.files import datacenter_json
from cluster.roles.gateway.services.senders import SenderRequests
from cluster.roles.vrm.api import observation
from cluster.roles.vrm.inventory.wait_log import WaitLog
from cluster.roles.vrm.waits.restart_estimates import RestartEstimator
from cluster.simulated.world.power import SimulatedPowerSupply
from cluster.tools.chaos.observation.services import ObservedServices
from cluster.tools.fault_forecast import program, running
from fusion.availability.guest_record import record as guest_record
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.services.member_links import MemberLinks, Separations
from fusion.availability.services.meter import ServiceMeter
from fusion.availability.services.silences import ClientSilences
from fusion.availability.services.states import ServiceState
from fusion.chaos.experiment import epilogue, service_outages
from fusion.chaos.splits import reachability
from fusion.chaos.splits.pools import SplitPool
from fusion.fleet.load_effects import FleetLoadEffects
from fusion.health.accounts import accounting
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates import downtime
from fusion.storage.volumes import Volumes
from tests.simulated.bugs.replacing import replaced

Bug = AbstractContextManager[object]

#: Variable that selects the bug in the process of a forecast.
_FORGETS_BOOTS = "PLANTED_FORECAST_FORGETS_BOOTS"


def launch_does_not_wait() -> Bug:
    return replaced(simulating, "_wait_for_services", lambda _: lambda simulation: "")


def moved_sender_ends_outage() -> Bug:
    """A host that has never had an answer from a VM takes its silence for a boot."""
    answered_at = set()

    def wrong(read_host):
        async def read(self, host, *others):
            def note(requests):
                for row, sent_s, ended_s, answered in requests:
                    answered_at.update([(self, host), self] if answered else [])
                    is_excused = self in answered_at and (self, host) not in answered_at
                    self._meter.note_traffic([(row, sent_s, ended_s, answered or is_excused)])

            reader = mock.Mock(_stubs=self._stubs, _now_s=self._now_s)
            reader._meter.note_traffic = note
            return await read_host(reader, host, *others)

        return read

    return replaced(SenderRequests, "_read_host", wrong)


def unmeasured_time_is_uptime() -> Bug:
    def wrong(at):
        return lambda state, at_s: replace(at(state, at_s), unmeasured_s=0.0)

    return replaced(ServiceState, "at", wrong)


def verdict_ignores_unmeasured_time() -> Bug:
    return replaced(service_outages, "_why_unknown", lambda _: lambda name, outage: "")


def resume_forgets_open_outage() -> Bug:
    def wrong(from_json):
        def read(text, stored_s):
            state = from_json(text, stored_s)
            if not state.state.is_outage:
                return state
            open_s = min(state.at_s - state.since_s, state.lost_s)
            return replace(state, at_s=stored_s, lost_s=state.lost_s - open_s)

        return read

    return replaced(ServiceState, "from_json", wrong)


def skip_drops_lost_time() -> Bug:
    def skip(meter, now_s, lasting_s):
        meter.begin(meter.checkpoint(), now_s + lasting_s)

    return replaced(ServiceMeter, "skip", lambda _: skip)


def skip_invents_lost_time() -> Bug:
    return replaced(ClientSilences, "skip", lambda _: lambda *_: None)


def skip_hides_load_peak() -> Bug:
    return replaced(FleetLoadEffects, "why_answers_vary", lambda _: lambda *_: "")


def report_has_own_leader() -> Bug:
    def reverse(service):
        needs = (replace(it, vms=it.vms[::-1]) if it.led else it for it in service.needs)
        return replace(service, needs=tuple(needs))

    def wrong(init):
        def with_other_order(self, datacenter, *others, **options):
            services = tuple(map(reverse, datacenter.services))
            init(self, replace(datacenter, services=services), *others, **options)

        return with_other_order

    return replaced(ObservedServices, "__init__", wrong)


def metrics_keep_removed_hosts() -> Bug:
    def wrong(census):
        return lambda *fields: replace(census(*fields), host_rows=slice(None))

    return replaced(observation, "Census", wrong)


def outage_begins_at_its_last_failure() -> Bug:
    """So it does for the VRM, which counts from the loss of the host's power."""
    last = property(lambda outage: (outage.failures[::-1] or outage.steps)[0].from_s)
    return mock.patch.object(GuestOutage, "down_since_s", last)


def boot_ends_no_outage() -> Bug:
    return replaced(guest_record, "_continues", lambda _: lambda outage, step: True)


def cut_is_no_downtime() -> Bug:
    return replaced(downtime, "_cuts", lambda _: lambda vm, site, sites: [])


def stopped_vm_is_down() -> Bug:
    return replaced(downtime, "off_periods", lambda _: lambda *facts, is_start: ())


def horizon_is_four_heartbeats() -> Bug:
    def horizon_s(experiment, datacenter):
        return 4 * datacenter.heartbeat_interval_s

    return replaced(epilogue, "horizon_s", lambda _: horizon_s)


def majority_ignores_links() -> Bug:
    return replaced(MemberLinks, "note", lambda _: lambda *_: None)


def majority_needs_all_links() -> Bug:
    def wrong(without_quorum):
        def of_all(separations, group, *others):
            return without_quorum(separations, replace(group, least=len(group.vms)), *others)

        return of_all

    return replaced(Separations, "without_quorum", wrong)


def pair_ignores_cuts() -> Bug:
    return replaced(reachability, "with_served_pairs", lambda _: lambda fault, *_: fault)


def pool_ignores_cuts() -> Bug:
    return replaced(SplitPool, "implied_faults", lambda _: lambda pool: ())


def dead_host_is_on_a_side() -> Bug:
    return mock.patch.object(SimulatedPowerSupply, "not_working", frozenset())


@contextmanager
def partition_is_not_read_back() -> Iterator[None]:
    """Readers are cached, so the block has caches of its own."""
    with (
        replaced(datacenter_json, "_with_subclasses", lambda _: lambda kind: [kind]),
        replaced(datacenter_json, "_reader", lambda it: cache(it.__wrapped__)),
        replaced(datacenter_json, "_reader_of_record", lambda it: cache(it.__wrapped__)),
    ):
        yield


@contextmanager
def forecast_revives_hosts() -> Iterator[None]:
    """Another process makes the forecast, so this module takes the place of its program."""
    with (
        mock.patch.object(forecasting, "_PROGRAM", __name__),
        mock.patch.dict(os.environ, PYTHONPATH=str(Path(__file__).parents[3])),
    ):
        yield


def _with_history_of_hosts(present_with):
    def present(launched, *others):
        now = present_with(launched, *others)
        return replace(now, before=replace(now.before, host_history=launched.host_history))

    return present


def fencing_never_ends() -> Bug:
    """The log keeps a fencing open, so that it also takes the time without a host."""

    def wrong(update):
        def keep(self, declared, *instants_s):
            old = [wait for _, wait in self.open() if wait.cause is WaitCause.FENCING]
            update(self, old or declared, *instants_s)

        return keep

    return replaced(WaitLog, "update", wrong)


def promise_leaves_out_a_delay() -> Bug:
    def wrong(before_delays):
        return lambda estimator, vm, plan, waits: []

    return replaced(RestartEstimator, "_before_delays", wrong)


@contextmanager
def forecast_forgets_boots() -> Iterator[None]:
    with forecast_revives_hosts(), mock.patch.dict(os.environ, {_FORGETS_BOOTS: "1"}):
        yield


def _without_vm_changes(present_with):
    return lambda *arguments: replace(present_with(*arguments), vm_changes=())


def account_drops_a_phase() -> Bug:
    return replaced(accounting, "_merged", lambda merged: lambda phases: merged(phases)[-1:])


def only_clients_need_space() -> Bug:
    return replaced(Volumes, "without_room", lambda _: lambda self, vm_numbers: iter(()))


BUGS: dict[str, Callable[[], Bug]] = {
    bug.__name__: bug
    for bug in (
        launch_does_not_wait,
        moved_sender_ends_outage,
        unmeasured_time_is_uptime,
        verdict_ignores_unmeasured_time,
        resume_forgets_open_outage,
        skip_drops_lost_time,
        skip_invents_lost_time,
        skip_hides_load_peak,
        report_has_own_leader,
        metrics_keep_removed_hosts,
        outage_begins_at_its_last_failure,
        boot_ends_no_outage,
        cut_is_no_downtime,
        stopped_vm_is_down,
        horizon_is_four_heartbeats,
        majority_ignores_links,
        majority_needs_all_links,
        pair_ignores_cuts,
        pool_ignores_cuts,
        dead_host_is_on_a_side,
        partition_is_not_read_back,
        forecast_revives_hosts,
        fencing_never_ends,
        promise_leaves_out_a_delay,
        forecast_forgets_boots,
        account_drops_a_phase,
        only_clients_need_space,
    )
}

if __name__ == "__main__":
    _wrong = _without_vm_changes if _FORGETS_BOOTS in os.environ else _with_history_of_hosts
    with replaced(running, "present_with", _wrong):
        program.main()
