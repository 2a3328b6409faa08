"""Standbys of protected VMs: hosts can be switched off only if they find room elsewhere."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import replace

import numpy as np

from fusion.arrays import Bools, Ints, some
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.headroom import MEMORY, RESERVATION, VCPUS
from fusion.policy.rules import NOWHERE
from fusion.settings.balancing import PowerSettings
from fusion.spec import ClusterSpec, VmSpec

_TAKEN = [MEMORY, RESERVATION, VCPUS]


def move_standbys(draft: Draft) -> bool:
    """Have standbys leave hosts that are not open, and those that have their VMs by now.

    Returns false if one fits nowhere.
    """
    vms, hosts = draft.state.vms, np.arange(len(draft.open))
    for vm in np.flatnonzero(draft.standby >= 0).tolist():
        now, size = int(draft.standby[vm]), draft.sizes[_TAKEN, vm]
        if draft.open[now] and now != draft.host[vm]:
            continue
        draft.most[_TAKEN, now] += size
        fits = draft.open & (hosts != draft.host[vm]) & draft.state.allowed[vms.standby_bounds[vm]]
        fits &= (draft.held[_TAKEN] + size[:, None] <= draft.most[_TAKEN]).all(axis=0)
        fits &= draft.lawful((vm,))
        if not some(fits):
            return False
        free = np.where(fits, draft.most[MEMORY] - draft.held[MEMORY], -np.inf)
        draft.standby[vm] = np.argmax(free)
        draft.most[_TAKEN, draft.standby[vm]] -= size
    return True


def confined(allowed: Bools, bounds: Ints, hosts: Ints, standby: Ints) -> tuple[Bools, Ints]:
    """Return masks of possible hosts and their rows, as given, but with only its host and that of
    its standby for each protected VM.
    """
    protected = np.flatnonzero(standby != NOWHERE)
    masks = np.zeros((len(protected), allowed.shape[1]), dtype=np.bool_)
    places, after = np.arange(len(protected)), bounds.copy()
    masks[places, hosts[protected]] = masks[places, standby[protected]] = True
    after[protected] = len(allowed) + places
    return np.concatenate([allowed, masks & allowed[bounds[protected]]]), after


def with_hosts_for_pairs(cluster: ClusterSpec, vms: Iterable[VmSpec]) -> PowerSettings:
    """Return the settings of power management, with enough hosts for all pairs of ``vms`` below the
    limits of the ``cluster``.
    """
    protected = [vm.vcpus for vm in vms if vm.fault_tolerance is not None]
    if not protected:
        return cluster.power
    per_host = max(1, cluster.protected_vcpus_per_host // max(protected))
    per_host = min(per_host, cluster.protected_vms_per_host)
    least = max(2, math.ceil(2 * len(protected) / per_host), cluster.power.least_hosts)
    return replace(cluster.power, least_hosts=least)
