"""Events on lost quorums and on resets, from the record of power control.

A host without the quorum sends no reports, and may never return to state the cause.
"""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1.power_pb2 import PowerListRequest, WatchdogLog
from cluster.rpc.v1.power_pb2_grpc import WatchdogsStub
from cluster.runtime.clock import rest_of_interval_s
from cluster.runtime.network import Network, Plane, Stubs
from cluster.runtime.parties import BMC
from fusion.hosts.states import HostState
from fusion.units import format_duration

#: Age up to which a count shows that its host lives, in readings: three rounds or more.
_FRESH_READINGS = 6


class WatchdogEvents:
    """Reads the watchdogs of all hosts ``every_s``, and notes their counts of votes in each host.

    The counts show why a host is silent, and when the outage of its VMs began.
    """

    def __init__(self, core: Core, network: Network, every_s: float) -> None:
        self._core = core
        self._stubs = Stubs(network, WatchdogsStub, Plane.BMC)
        self._every_s = every_s
        #: Incarnation of each host whose lost quorum has had its event.
        self._reported: dict[Host, int] = {}
        #: Hosts that the last reading has listed, whose flags the next reading clears first.
        self._without_quorum: list[Host] = []
        core.hooks.host_ready.follow(self._note_ready)
        core.hooks.serving.follow(lambda: core.spawn(self._watch()))

    def _note_ready(self, host: Host) -> None:
        self._reported.pop(host, None)
        host.without_quorum = False

    async def _watch(self) -> None:
        clock = self._core.clock
        while True:
            began_s = clock.now()
            with suppress(grpc.aio.AioRpcError):  # the next reading has the same
                read = self._stubs[BMC].ReadWatchdogs
                self._apply(await read(PowerListRequest(), timeout=self._every_s))
            await clock.sleep(rest_of_interval_s(clock, began_s, self._every_s))

    def _apply(self, log: WatchdogLog) -> None:
        while self._without_quorum:
            self._without_quorum.pop().without_quorum = False
        for entries, report in (
            (log.without_quorum, self._report_loss),
            (log.resets, self._report_reset),
        ):
            for entry in entries:
                if (host := self._core.inventory.known_host(entry.host)) is not None:
                    if entry.HasField("had_vms_ago_s"):
                        host.last_armed_count = max(host.last_armed_count, self._last_count(entry))
                    report(host, entry)

    def _last_count(self, entry: WatchdogLog.Entry) -> tuple[int, float]:
        return entry.incarnation, self._core.clock.now() - entry.had_vms_ago_s

    def _report_loss(self, host: Host, entry: WatchdogLog.Entry) -> None:
        # A host that hangs, or has died with its process, counts no more.
        is_fresh = entry.counted_ago_s <= _FRESH_READINGS * self._every_s
        host.without_quorum = is_fresh and entry.incarnation >= host.incarnation
        self._without_quorum.append(host)
        if self._reported.get(host) == entry.incarnation or not _is_missed(host):
            return
        self._reported[host] = entry.incarnation
        outcome = "it has no HA VMs, so it stays on but won't accept VMs"
        if entry.armed:
            outcome = "it has HA VMs, so its watchdog will reset it"
        votes = f"it has {entry.votes} of the {entry.needed} votes it needs"
        text = f"host {host.name} has no quorum: {votes}; {outcome}"
        self._core.events.emit_about(host, Severity.ERROR, "host.no-quorum", text)

    def _report_reset(self, host: Host, entry: WatchdogLog.Entry) -> None:
        store, key = self._core.store, f"reset of {host.name}"
        if entry.incarnation <= store.counter(key):
            return
        why = "it had stopped responding" if entry.quorate else "it had no quorum"
        text = (
            f"host {host.name} was reset by its watchdog {format_duration(entry.ago_s)} ago: {why}"
        )
        # Nothing would clear the alarm of a host that is back already.
        is_over = host.incarnation > entry.incarnation and bool(host.address)
        severity = Severity.INFO if is_over or host.ended >= entry.incarnation else Severity.ERROR
        with store.transaction():
            store.set_counter(key, entry.incarnation)
            self._core.events.emit_about(host, severity, "host.watchdog-reset", text)


def _is_missed(host: Host) -> bool:
    return not host.reachable and host.state not in (HostState.INITIALISING, HostState.POWERED_OFF)
