"""State of a datacenter's time, for commands, the console and metrics."""

from __future__ import annotations

from cluster.live.timing.clock import LiveClock
from cluster.live.timing.page import OF_THE_MACHINE, RECENT_S, STALL_S, PauseCause
from cluster.live.timing.shared_clock import SharedClock
from cluster.runtime import wall_clock
from fusion.base.time_status import TimeStatus
from fusion.errors import Refused


def follows_wall_clock(datacenter: str) -> Refused:
    """Return the error for a change of the time of a datacenter without a time keeper."""
    return Refused(
        f"{datacenter} runs on several machines, so its time follows the wall clock; you can only "
        "pause or change speed on a single machine"
    )


def cannot_advance(datacenter: str) -> Refused:
    """Return the error for a jump of the time of a live datacenter."""
    return Refused(
        f"{datacenter} runs in real processes, so its time can't be advanced; launch it with a "
        "higher --speed, or on one machine with 'fusion up --world simulated'"
    )


def status_of(clock: LiveClock) -> TimeStatus:
    """Return the present state. It is read from the page, so it needs no process that answers."""
    if not isinstance(clock, SharedClock):
        return TimeStatus(max(0.0, clock.now()), clock.speed, clock.speed, follows_wall_clock=True)
    page = clock.page
    report, grant, wall_s = page.report, page.grant, wall_clock.monotonic()
    cause, share = report.cause_at(wall_s), report.share
    stands_still = wall_s >= grant.until_wall_s
    if stands_still:  # the keeper has not counted this yet, and may not run at all
        still_s = wall_s - max(report.wall_s, grant.until_wall_s)
        report = report.with_standstill(cause, still_s)
        if cause in OF_THE_MACHINE:
            share = max(0.0, share - still_s / RECENT_S)
    paused = stands_still and (page.paused or page.holds > 0 or cause is PauseCause.PAUSED)
    waits_for_disk = cause is PauseCause.DISK
    return TimeStatus(
        now_s=clock.now(),
        speed=page.speed,
        reached_speed=0.0 if paused or waits_for_disk else share * page.speed,
        paused=paused,
        waits_for_disk=waits_for_disk,
        waits_for_start=cause is PauseCause.STARTING and wall_s > grant.until_wall_s + STALL_S,
        waits_for=page.members.name(int(report.slowest)) if report.slowest >= 0 else "",
        folder=str(page.run),
        paused_s=report.paused_s,
        disk_s=report.disk_s,
        starting_s=report.starting_s,
        behind_s=report.behind_s,
        stalled_s=report.stalled_s,
    )
