"""Instants of renewals and freezes, against an array whose answers the test decides."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain, repeat
from unittest.mock import Mock

import pytest
from structlog.testing import capture_logs

from cluster.roles.agent.host.connectivity import SilentHosts
from cluster.roles.agent.vms.leases import LeaseRenewals, _RenewalTimes
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.roles.agent.vms.waiting_volumes import WaitingVolumes
from cluster.rpc.v1.storage_pb2 import RenewReply, RenewRequest
from cluster.simulated.time.clock import SimulatedClock
from fusion.storage.pairs import ANSWER_SHARE
from tests.support.worlds.virtual_time import in_virtual_time, virtual_loop

INTERVAL_S, LEASE_S = 4.0, 10.0
RETRY_S = ANSWER_SHARE * INTERVAL_S


class Bench:
    """Hosts a and b with one VM each, whose leases end at 5 s unless they are renewed."""

    def __init__(self, *delays_s: float, hosts: str = "ab", barred: Sequence[int] = ()) -> None:
        self.vms = [VmCopy(host, n, "web", 3, (), {"san": 5.0}) for n, host in enumerate("ab", 1)]
        self.powered = {"a": 1, "b": 1}
        self.waiting = WaitingVolumes()
        self.sent: dict[float, RenewRequest] = {}
        self.silent_s: list[float] = []
        self.steps: list[tuple[float, str, int]] = []
        self._delays_s: Iterator[float] = chain(delays_s, repeat(0.0))
        self._reply = RenewReply(host=list(hosts), barred=barred, lease_s=LEASE_S)

    def active(self) -> list[VmCopy]:
        return self.vms

    def frozen(self) -> list[VmCopy]:
        return [one for one in self.vms if one.causes]

    def freeze(self, copies: list[VmCopy], cause: FreezeCause, _: object) -> None:
        for one in (one for one in copies if cause not in one.causes):
            one.causes |= cause
            self.steps.append((virtual_loop().time(), "freeze", one.vm))

    def unfreeze(self, copies: list[VmCopy], cause: FreezeCause, _: object) -> None:
        for one in (one for one in copies if cause in one.causes):
            one.causes &= ~cause
            self.steps.append((virtual_loop().time(), "unfreeze", one.vm))

    def discard(self, copies: list[VmCopy], _: object) -> None:
        self.steps += [(virtual_loop().time(), "discard", one.vm) for one in copies]

    async def _renew(self, request: RenewRequest, **_: object) -> RenewReply:
        self.sent[virtual_loop().time()] = request
        await asyncio.sleep(next(self._delays_s))
        return self._reply

    def run(self, until_s: float) -> Bench:
        async def scenario() -> None:
            clock = SimulatedClock(virtual_loop())
            renewals = LeaseRenewals(
                surroundings=Mock(
                    lease_s=LEASE_S,
                    renewal_s=INTERVAL_S,
                    arrays=["san"],
                    quorums=(),
                    controllers={},
                ),
                arrays=Mock(
                    __getitem__=lambda _, array: Mock(Renew=self._renew),
                    drops_large=lambda array: False,
                ),
                host_group=self,
                copies=self,
                connectivity=Mock(isolated={"b": 1}, not_renewing=SilentHosts()),
                disk_loads=Mock(),
                clock=clock,
                counters=Mock(renewals=Counter()),
            )
            renewals.on_silence = lambda _: self.silent_s.append(clock.now())
            loops = renewals.keep_renewing("san"), renewals.freeze_without_lease()
            await asyncio.wait(map(asyncio.create_task, loops), timeout=until_s)

        in_virtual_time(scenario())
        return self


def test_a_lease_counts_from_the_sending_of_each_renewal() -> None:
    bench = Bench(0.25, 0.25, 0.25).run(9.0)
    assert (list(bench.sent), bench.steps, bench.silent_s) == ([0.0, 4.0, 8.0], [], [])
    assert [one.lease_until_s for one in bench.vms] == [18.0, 18.0]


def test_a_renewal_names_isolated_hosts_and_only_the_vms_of_its_array() -> None:
    bench = Bench()
    bench.vms[0].until_s = {"other": 5.0}
    request = bench.run(1.0).sent[0.0]
    assert (request.isolated, request.vm_number, request.host_row) == ([False, True], [2], [1])


def test_hosts_without_power_renew_nothing() -> None:
    bench = Bench()
    bench.powered, bench.vms = {}, []
    assert (bench.run(20.0).sent, bench.silent_s) == ({}, [])


def test_a_slow_renewal_is_repeated_and_its_late_answer_skips_no_interval() -> None:
    assert list(Bench(RETRY_S + 0.25).run(9.0).sent) == pytest.approx([0.0, RETRY_S, 4.0, 8.0])


def test_an_array_is_silent_while_its_answers_take_a_whole_interval() -> None:
    bench = Bench(*[INTERVAL_S] * 99).run(13.0)
    assert bench.silent_s == [at_s for at_s in bench.sent if at_s > INTERVAL_S + 1e-6] != []


@pytest.mark.parametrize("causes", [FreezeCause(0), FreezeCause.SPACE])
def test_a_host_that_the_answer_leaves_out_freezes_its_vm_when_the_lease_ends(
    causes: FreezeCause,
) -> None:
    bench = Bench(hosts="a")
    bench.vms[0].extend_lease("san", 9.0)
    bench.vms[1].causes = causes
    assert bench.run(9.0).steps == [(5.0, "freeze", 2)]


def test_a_vm_runs_again_from_a_renewal_to_the_end_of_its_next_lease() -> None:
    bench = Bench(6.0, *[99.0] * 99)
    bench.vms = [VmCopy("a", 1, "web", 3, (), {"san": 5.0, "other": 7.0})]
    assert bench.run(9.0).steps == [(5.0, "freeze", 1), (6.0, "unfreeze", 1), (7.0, "freeze", 1)]


def test_a_barred_copy_gets_no_lease_and_is_discarded_unless_it_is_handed_over() -> None:
    bench = Bench(barred=[1, 2])
    bench.vms[0].causes = FreezeCause.HAND_OVER
    assert bench.run(1.0).steps == [(0.0, "discard", 2)]
    assert [one.lease_until_s for one in bench.vms] == [5.0, 5.0]


@pytest.mark.parametrize("answered", [False, True])
def test_a_host_that_was_held_up_blames_its_array_only_for_a_missing_answer(answered: bool) -> None:
    clock = Mock(now=lambda: 0.0)
    times = _RenewalTimes("san", INTERVAL_S, clock)
    with capture_logs() as logged:
        times.note_sent()
        if answered:
            times.note_answer()
        assert logged == []
        clock.now = lambda: 5 * INTERVAL_S
        assert times.note_sent() == bool(logged) == (not answered)
