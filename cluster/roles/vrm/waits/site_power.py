"""Arrays that boot, and power cuts of the whole site, as power control reports them."""

from __future__ import annotations

import math
from contextlib import suppress
from dataclasses import replace

import grpc

from cluster.roles.vrm.availability.storage_heartbeats import StorageHeartbeats
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.runtime.power import Power, PowerCut, SitePower
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait

#: Heartbeat intervals within which power control has to answer.
_ANSWER_INTERVALS = 5

#: Durable counter: the end of the last power cut that is on record.
_CUT_ENDED_MS = "power_cut_ended_ms"

#: Ends of one power cut, as different readings date it, are closer than this.
_SAME_CUT_S = 1.0


class SitePowerWatch:
    """Asks while an array with a boot time is silent, and after a restart of a host or the VRM."""

    def __init__(self, core: Core, power: Power, heartbeats: StorageHeartbeats) -> None:
        self._core = core
        self._power = power
        self._heartbeats = heartbeats
        self._arrays = [array for array in core.inventory.datacenter.arrays if array.boot_s]
        #: Beginning and end of the last boot of each array.
        self._boots: dict[str, tuple[float, float]] = {}
        #: End of the last power cut, as far as this run of the VRM has read it.
        self.cut_ended_s = -math.inf
        self._may_lack_cut = core.generation > 1
        self._is_reading = False
        core.hooks.host_ready.follow(self._note_ready)

    def with_boot(self, wait: Wait) -> Wait:
        """Return a wait for an array as one for its boot, if that is why it does not answer."""
        boot = self._boots.get(wait.subject) if wait.cause is WaitCause.NO_STORAGE else None
        if boot is None:
            return wait
        from_s, due_s = boot
        has_answered_since = self._heartbeats.up_since_s.get(wait.subject, -math.inf) >= from_s
        if has_answered_since and wait.subject in self._heartbeats.unanswered:
            return wait  # it has failed again
        # Hosts and the VRM notice the return of the array at their next renewal.
        if self._core.clock.now() > due_s + 2 * self._core.inventory.datacenter.renewal_s:
            return wait
        return replace(wait, cause=WaitCause.ARRAY_BOOT, from_s=from_s, due_s=due_s)

    def poll(self) -> None:
        may_boot = any(array.name in self._heartbeats.unanswered for array in self._arrays)
        if (may_boot or self._may_lack_cut) and not self._is_reading:
            self._is_reading = True
            self._core.spawn(self._read())

    def _note_ready(self, host: Host) -> None:
        self._may_lack_cut = self._may_lack_cut or host.incarnation > 1

    async def _read(self) -> None:
        self._may_lack_cut = False
        with suppress(TimeoutError, FusionError, grpc.aio.AioRpcError):  # it only explains waits
            async with self._core.clock.timeout(_ANSWER_INTERVALS * self._core.interval_s):
                self._note(await self._power.site_power())
        self._is_reading = False

    def _note(self, power: SitePower) -> None:
        now_s = self._core.clock.now()
        booted_s = power.array_booted_s
        for array in self._arrays:
            ages_s = [booted_s[name] for name in (array.name, *array.nodes) if name in booted_s]
            if ages_s:
                from_s = now_s - max(ages_s)
                self._boots[array.name] = from_s, from_s + array.boot_s
            elif array.name in self._boots and self._boots[array.name][1] > now_s:
                del self._boots[array.name]  # it has lost its power again
        for cut in power.cuts:
            self._record(cut, now_s)

    def _record(self, cut: PowerCut, now_s: float) -> None:
        """Store a cut that has ended, so that accounts have it after a resume too."""
        if cut.ended_ago_s is None:
            self._may_lack_cut = True
            return
        store, site = self._core.store, self._core.inventory.datacenter.name
        ended_s = now_s - cut.ended_ago_s
        self.cut_ended_s = max(ended_s, self.cut_ended_s)
        if ended_s > store.counter(_CUT_ENDED_MS) / 1e3 + _SAME_CUT_S:
            with store.transaction():
                wait = Wait("", WaitCause.SITE_DOWN, site, now_s - cut.began_ago_s, ended_s)
                self._core.waits.add(wait)
                store.set_counter(_CUT_ENDED_MS, round(ended_s * 1e3))
