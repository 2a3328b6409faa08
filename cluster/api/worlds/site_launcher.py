"""Launchers of both sites of a datacenter file, and the pair that they form."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.api.operations.sites import pair_by_names, site_status
from cluster.api.worlds.launcher_process import LauncherProcess
from cluster.api.worlds.remote import connect
from cluster.api.worlds.remote_sites import RunningSites
from cluster.live.launch.site_launch import SECOND_SITE, groups_at, waiting_site
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.run.run_state import RunState, running
from cluster.live.run.site_record import first_site, other_site, site_record, update_site_record
from cluster.live.run.spare_machine import wait_for_relays
from fusion.availability.sites import LineSpec
from fusion.errors import FusionError

if TYPE_CHECKING:
    from fusion.spec import Datacenter

#: Wall time in which the VRM protects the groups of its file, once both sites are up.
PROTECTED_S = 60.0
POLL_S = 0.2

#: Options of the launcher, each with a value, that are for the first site alone.
_FIRST_ONLY = ("--console-address", "--rules")


class SiteLaunchers(LauncherProcess):
    """Launcher of a datacenter, which is up once its second site is, if it has one.

    A datacenter whose other site has gone on without it is paired with that again.
    """

    def __init__(
        self, arguments: Sequence[str], detached: bool, warn: Callable[[str], None]
    ) -> None:
        super().__init__(arguments, detached)
        self._warn = warn
        self._second_arguments = [*_without(arguments, _FIRST_ONLY), SECOND_SITE]
        self._is_second = SECOND_SITE in arguments
        self._second_detached = detached
        self._second: LauncherProcess | None = None

    async def progress(self) -> AsyncIterator[LaunchProgress]:
        async for progress in super().progress():
            run = self.run() if progress.step is LaunchStep.UP else None
            datacenter = None if run is None else _datacenter_of_site(run)
            if run is not None and datacenter is not None:
                if datacenter.second_site is not None and waiting_site(run.datacenter) is None:
                    async for step in self._launch_second(datacenter.second_site.datacenter.name):
                        yield step
                await self._pair(run, datacenter)
            yield progress

    async def _launch_second(self, name: str) -> AsyncIterator[LaunchProgress]:
        self._second = LauncherProcess(self._second_arguments, self._second_detached)
        try:
            async for progress in self._second.progress():
                if progress.step is not LaunchStep.UP:
                    yield replace(progress, site=name)
        except FusionError as failure:
            raise type(failure)(f"second_site: {failure}") from failure

    async def _pair(self, run: RunState, datacenter: Datacenter) -> None:
        launched = self._second.run() if self._second is not None else None
        other = launched or waiting_site(run.datacenter)
        if other is None:
            return
        own = {vm.spec.name for vm in datacenter.vms}
        earlier = [each.name for each in await groups_at(other) if own.isdisjoint(each.vms)]
        if earlier:
            self._warn(
                f"{other.datacenter} has {', '.join(earlier)} from before this launch, and "
                f"{run.datacenter} doesn't create those VMs; see 'fusion site status'"
            )
        if launched is not None:
            update_site_record(launched.folder, second=True)
        if datacenter.second_site is None:
            await _pair_again(run, other, second=self._is_second)
            return
        line = asdict(datacenter.second_site.line)
        update_site_record(other.folder, other=run.datacenter, **line)
        await asyncio.to_thread(wait_for_relays, run, other)
        await asyncio.to_thread(wait_for_relays, other, run)
        wanted = {group.name for group in datacenter.site_groups} - set(earlier)
        try:
            async with asyncio.timeout(PROTECTED_S):
                await _until_protected(run, wanted)
        except TimeoutError:
            self._warn(f"not all groups are protected yet; see 'fusion events -d {run.datacenter}'")

    async def shut_down(self) -> None:
        second = [] if self._second is None else [self._second.shut_down()]
        await asyncio.gather(super().shut_down(), *second)

    def end(self) -> None:
        try:
            if self._second is not None:
                self._second.end()
        finally:
            super().end()


def _datacenter_of_site(run: RunState) -> Datacenter | None:
    """Return the datacenter of ``run`` if it has another site; others need not be read."""
    if not (waiting_site(run.datacenter) or other_site(run.folder)):
        return None
    from cluster.live.run.saved_datacenter import load_datacenter

    return load_datacenter(Path(run.folder))


async def _pair_again(run: RunState, other: RunState, *, second: bool) -> None:
    """Pair a datacenter with the site that has waited for it, over the same line as before."""
    line = site_record(other.folder)
    update_site_record(
        run.folder,
        second=second,
        delay_s=line.delay_s,
        bandwidth_bps=line.bandwidth_bps,
        loss=line.loss,
    )
    copy_bps = LineSpec(line.delay_s, line.bandwidth_bps, line.loss).copy_bps
    await pair_by_names(RunningSites(connect, None), run.datacenter, other.datacenter, copy_bps)


async def _until_protected(run: RunState, groups: set[str]) -> None:
    """Wait until the VRM has paired the sites of its file, and has protected ``groups``."""
    while True:
        status = await site_status(RunningSites(connect, None), run.datacenter, ask=True)
        if status.answers and groups <= {group.name for group in status.groups}:
            return
        await asyncio.sleep(POLL_S)


def _without(arguments: Sequence[str], options: Sequence[str]) -> list[str]:
    pairs = zip(("", *arguments), arguments, strict=False)
    return [word for before, word in pairs if before not in options and word not in options]


def second_site_of(run: RunState) -> RunState | None:
    """Return the running datacenter that the file of ``run`` has launched as its second site."""
    return next((each for each in running() if first_site(each.folder) == run.datacenter), None)
