"""Rules between the values of ``faults:`` and ``failure_rates:``."""

from __future__ import annotations

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.fault_schema import Faults, UniformTime
from fusion.chaos.faults.kinds import PLANNED_KINDS, FaultKind, PartyRole
from fusion.units import format_duration


def check_faults(
    faults: Faults,
    mistakes: Mistakes,
    *,
    key: str = "faults",
    switched: bool = True,
    standby_vrm: bool = True,
    standby_array: bool = True,
    two_sites: bool = True,
    arrays: bool = True,
    disks: bool = True,
) -> None:
    """Add to ``mistakes`` the rules that the values of ``faults``, which stand at ``key``, break.

    ``switched``: the datacenter has a distributed switch. ``standby_vrm``: its VRM has a standby.
    ``standby_array``: one of its arrays has. ``two_sites``: it has a second site.
    It may have ``arrays``, and ``disks`` on hosts.
    """
    if not two_sites:
        _check_only_site(faults, mistakes, key)
    for kind in PLANNED_KINDS:
        if kind.spec.destroys_host_disks and not disks and getattr(faults, kind) is not None:
            mistakes.add(
                f"{key}.{kind}", "no host has a pool or a local datastore; remove this key"
            )
        if kind.spec.targets == (PartyRole.ARRAY,) and not arrays and getattr(faults, kind):
            mistakes.add(
                f"{key}.{kind}", "all disks are on hosts and go down with them; remove this key"
            )
        if kind.spec.needs_switch and not switched and getattr(faults, kind) is not None:
            mistakes.add(
                f"{key}.{kind}",
                "there is no distributed switch; add 'networks: {}', or remove this key",
            )
        of_nodes = kind.spec.targets == (PartyRole.VRM_NODE,)
        if of_nodes and not standby_vrm and getattr(faults, kind) is not None:
            mistakes.add(
                f"{key}.{kind}",
                "the VRM doesn't have a standby; add 'vrm: {standby: true}', or remove this key",
            )
        of_arrays = kind.spec.targets == (PartyRole.ARRAY_NODE,)
        if of_arrays and not standby_array and getattr(faults, kind) is not None:
            mistakes.add(
                f"{key}.{kind}",
                "no array has a standby; add 'storage: {standby: true}', or remove this key",
            )
    for kind in Faults.key_names():
        fault = getattr(faults, kind)
        for name in ("after", "lasts"):
            time = getattr(fault, name, None)
            if isinstance(time, UniformTime) and time.high <= time.low:
                mistakes.add(
                    f"{key}.{kind}.{name}.high",
                    f"{format_duration(time.high)} must be greater than low, which is "
                    f"{format_duration(time.low)}; increase it, or swap the two",
                )
    lossy = faults.lossy_link
    if lossy is not None and not (lossy.loss or lossy.duplication):
        mistakes.add(f"{key}.lossy_link.loss", "missing; specify loss, duplication or both")
    slow = faults.slow_link
    if slow is not None and not (slow.latency or slow.jitter):
        mistakes.add(
            f"{key}.slow_link.latency", "a latency of 0s has no effect; use a value such as 200ms"
        )


def _check_only_site(faults: Faults, mistakes: Mistakes, key: str) -> None:
    if getattr(faults, FaultKind.SITE_PARTITION) is not None:
        mistakes.add(
            f"{key}.{FaultKind.SITE_PARTITION}",
            "there is no second site; add 'second_site: {name: lyon}', or remove this key",
        )
    if key == "faults" and getattr(faults, FaultKind.SITE_LOSS) is not None:
        mistakes.add(
            f"{key}.{FaultKind.SITE_LOSS}",
            "there is no second site, and random faults never hit the only site; test a power cut "
            "in an experiment, or give it a rate under 'failure_rates'",
        )
