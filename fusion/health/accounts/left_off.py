"""The rule by which HA leaves a lost VM off, for the VRM and for forecasts."""

from __future__ import annotations

from fusion.health.accounts.causes import Cause
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import why_no_ha
from fusion.spec import ClusterSpec, VmSpec

_OWN_HOST = "the VM belongs to it"


def wait_without_ha(vm: VmSpec, cluster: ClusterSpec, from_s: float = 0.0) -> Wait | None:
    """Return the wait of a lost VM that should run, if HA does not restart it."""
    if vm.belongs_to_host:
        return Wait(vm.name, Cause.HOST_DOWN, vm.pinned_to, from_s, detail=_OWN_HOST)
    no_ha = why_no_ha(vm, cluster)
    if no_ha is None:
        return None
    # With autostart, it boots once its host is back.
    then = (Step(Cause.GUEST_BOOT, vm.name, vm.limited_boot_s),) if vm.autostart else ()
    key = "" if no_ha.key == Cause.HA_OFF.spec.key else no_ha.key
    return Wait(vm.name, Cause.HA_OFF, vm.name, from_s, then=then, other_key=key)
