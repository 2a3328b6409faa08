"""The rule by which HA leaves a lost VM off, for the VRM and for forecasts."""

from __future__ import annotations

from fusion.health.accounts.causes import Cause
from fusion.health.accounts.waits import Wait
from fusion.spec import ClusterSpec, VmSpec

_OWN_HOST = "the VM belongs to it"


def wait_without_ha(vm: VmSpec, cluster: ClusterSpec, from_s: float = 0.0) -> Wait | None:
    """Return the wait of a lost VM that should run, if HA does not restart it."""
    if vm.belongs_to_host:
        return Wait(vm.name, Cause.HOST_DOWN, vm.pinned_to, from_s, detail=_OWN_HOST)
    if not cluster.ha:
        return Wait(vm.name, Cause.HA_OFF, vm.name, from_s, other_key="clusters.ha")
    if not vm.ha:
        return Wait(vm.name, Cause.HA_OFF, vm.name, from_s)
    if not vm.volumes:
        return Wait(vm.name, Cause.HA_OFF, vm.name, from_s, detail="it has no volumes")
    return None
