"""The steps of a guest's outages as waits. They show what the VRM cannot see, or sees late."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.waits import Wait
from fusion.spec import VmSpec
from fusion.vms.guest_faults.faults import HANG_DETECTED_S, GuestFaultResponse

OF_DISKS = (DownCause.STORAGE_WAIT, DownCause.VOLUME_UNSERVED)
_OF_STORAGE = (*OF_DISKS, DownCause.LEASE_ENDED)
_RESTARTING = (GuestFaultResponse.RESTART, GuestFaultResponse.FAILOVER)


def guest_waits(outages: Sequence[GuestOutage], spec: VmSpec | None) -> list[Wait]:
    """Return a wait for each step with a known cause. A VM that is not in the file has no spec."""
    waits: list[Wait] = []
    for outage in outages:
        for step, to_s in _periods(outage):
            wait = _wait_of(outage, step, to_s, spec)
            if wait is None:
                continue
            if waits and (waits[-1].cause, waits[-1].to_s) == (wait.cause, wait.from_s):
                wait = replace(wait, from_s=waits.pop().from_s)
            waits.append(wait)
    return waits


def _periods(outage: GuestOutage) -> Iterator[tuple[OutageStep, float]]:
    """Return its steps with their ends. A boot goes on while the guest only waits for a disk."""
    steps: list[OutageStep] = []
    for step in outage.steps:
        was_booting = len(steps) > 1 and (steps[-2].cause, steps[-2].host) == (
            step.cause,
            step.host,
        )
        goes_on = was_booting and steps[-1].cause in OF_DISKS
        if step.cause is DownCause.BOOTING and goes_on:
            steps.pop()
        else:
            steps.append(step)
    return replace(outage, steps=tuple(steps)).periods()


def _wait_of(
    outage: GuestOutage, step: OutageStep, to_s: float, spec: VmSpec | None
) -> Wait | None:
    vm = outage.vm
    wait = Wait(vm, Cause.ORDER, vm, step.from_s, to_s)
    match step.cause:
        case DownCause.BOOTING:
            due_s = step.from_s + (spec.boot_s if spec else 0.0)
            return replace(wait, cause=Cause.GUEST_BOOT, due_s=due_s)
        case DownCause.HOST_DEAD:
            return replace(wait, cause=Cause.HOST_DOWN, subject=step.host)
        case DownCause.HOST_HANG:
            return replace(wait, cause=Cause.HOST_DOWN, subject=step.host, detail="hung")
        case DownCause.GUEST_CRASH | DownCause.GUEST_HANG:
            return _of_failed_guest(replace(wait, cause=Cause.GUEST_FAULT), step.cause, spec)
        case cause if cause in _OF_STORAGE:
            arrays = " or ".join(spec.arrays) if spec else ""
            return replace(wait, cause=Cause.NO_STORAGE, subject=arrays or f"of {vm}")
        case DownCause.DATASTORE_FULL:
            datastores = thin_datastores(spec) if spec else ""
            return replace(wait, cause=Cause.DATASTORE_FULL, subject=datastores or f"of {vm}")
        case DownCause.STOPPED if all(it.from_s > step.from_s for it in outage.failures):
            return wait
    return None


def _of_failed_guest(wait: Wait, cause: DownCause, spec: VmSpec | None) -> Wait:
    if spec is None or spec.on_guest_fault not in _RESTARTING:
        return wait
    detection_s = HANG_DETECTED_S if cause is DownCause.GUEST_HANG else 0.0
    return replace(wait, due_s=wait.from_s + detection_s, then_boot_s=spec.boot_s)


def thin_datastores(spec: VmSpec) -> str:
    """Return the datastores that can freeze a VM by being full, for a sentence."""
    growing = [volume for volume in spec.volumes if volume.thin] or spec.volumes
    return " or ".join(dict.fromkeys(volume.datastore for volume in growing))
