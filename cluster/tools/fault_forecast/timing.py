"""Effects of a fault's start time on its forecast.

Hosts renew their leases and DRS samples loads at regular intervals. A *phase* is a position within
these intervals, from 0 to 1. A forecast tries the fault in three phases, and reports one *try*.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fusion.spec import Datacenter

PHASES = (1 / 6, 3 / 6, 5 / 6)

#: Time until each VM of a try runs again after a restart or an FT takeover, by VM name.
type RestartTimes = Mapping[str, float]


def spread_s(
    reported: RestartTimes, tries: Sequence[RestartTimes], datacenter: Datacenter
) -> float:
    """Return the most by which any VM's restart time can differ from ``reported``.

    Each host has its own phase. If several hosts fail, the reported try can therefore be the
    earliest for the VMs of one host, and the latest for those of another.
    """
    tried_share = PHASES[-1] - PHASES[0]
    largest_s = 0.0
    for vm, reported_s in reported.items():
        times_s = [each[vm] for each in tries if vm in each]
        range_s = (max(times_s) - min(times_s)) / tried_share
        middle_s = (min(times_s) + max(times_s)) / 2
        # The tries are centred on the samples of DRS, but not on the renewals of a host.
        off_centre_s = min(range_s, datacenter.reporting_period_s) * (1 - tried_share) / 2
        largest_s = max(largest_s, abs(reported_s - middle_s) + range_s / 2 + off_centre_s)
    return largest_s


def restarted_in_some(tries: Sequence[RestartTimes]) -> list[str]:
    """Return the VMs that restart in some tries, but not in all."""
    restarted = {vm for each in tries for vm in each}
    return sorted(vm for vm in restarted if not all(vm in each for each in tries))
