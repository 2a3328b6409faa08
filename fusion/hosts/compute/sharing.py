"""Division of the processors of hosts among their VMs (white paper 3.3.4, CPU QoS).

With ``u = min(limit, demand)`` and ``f = min(reservation, u)``, VM *i* of a host gets::

    x_i = clamp(λ · shares_i, f_i, u_i),    λ such that  Σ x_i = min(capacity, Σ u_i)

and, if the floors alone exceed the capacity (``Σ f > capacity``), ``x_i = f_i · capacity / Σ f``.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, sums

#: Reservations that exceed a capacity by no more than this count as met, since sums are rounded.
EXACTNESS_MHZ = 1e-6


class Sharing(NamedTuple):
    """Capacity granted to each VM ``[N]``; capacity granted by each host, and whether that is less
    than its VMs reserved ``[H]``.
    """

    granted_mhz: Floats
    used_mhz: Floats
    short_of_reservations: Bools


def share_cpu(
    capacity_mhz: Floats,
    host_row: Ints,
    *,
    demand_mhz: Floats,
    limit_mhz: Floats | None,
    reservation_mhz: Floats,
    shares: Floats,
) -> Sharing:
    """Share the capacities of H hosts ``[H]`` among N VMs ``[N]``, VM *i* being on ``host_row[i]``.

    VMs may be in any order, limits may be infinite (``None``: no demand exceeds its limit), shares
    are at least 1. The caller caps a VM's demand, or its limit, at its vCPUs × the core's MHz. The
    result is exact but for rounding; if all VMs get what they demand, it is ``demand_mhz`` itself.
    """
    hosts = len(capacity_mhz)
    ceiling = demand_mhz if limit_mhz is None else np.minimum(limit_mhz, demand_mhz)
    wanted = sums(host_row, ceiling, hosts)
    contended = wanted > capacity_mhz
    if not np.count_nonzero(contended):  # on few hosts a tenth of the time of any()
        return Sharing(ceiling, wanted, contended)

    floor = np.minimum(reservation_mhz, ceiling)
    reserved = sums(host_row, floor, hosts)
    overdrawn = reserved > capacity_mhz
    granted = ceiling.copy()
    if overdrawn.any():
        scale = np.divide(capacity_mhz, reserved, out=np.ones(hosts), where=overdrawn)
        granted = np.where(overdrawn[host_row], floor * scale[host_row], ceiling)
    rows = np.flatnonzero((contended & ~overdrawn)[host_row])
    granted[rows] = _fair(capacity_mhz, host_row[rows], floor[rows], ceiling[rows], shares[rows])
    used = sums(host_row, granted, hosts)
    return Sharing(granted, used, reserved > capacity_mhz + EXACTNESS_MHZ)


def _fair(
    remaining_mhz: Floats, host_row: Ints, floor: Floats, ceiling: Floats, shares: Floats
) -> Floats:
    """Solve the formula for VMs of hosts with ``Σ floor ≤ capacity < Σ ceiling``.

    Variable fixing (Bitran and Hax 1981), on all hosts at once. Give every VM its share of the
    remaining capacity. If more is lifted to floors than is cut at ceilings, λ can only fall, so VMs
    below their floors are final; otherwise those above their ceilings are. Fix them, subtract them
    from the remaining capacity, and repeat. Every pass fixes at least one VM of each open host,
    most passes nearly all, and nothing is sorted.
    """
    hosts = len(remaining_mhz)
    granted = np.empty(len(shares))
    row = np.arange(len(shares))
    while row.size:
        level = np.divide(
            remaining_mhz,
            weight := sums(host_row, shares, hosts),
            out=np.zeros(hosts),
            where=weight > 0,
        )
        share = level[host_row] * shares
        clamped = np.minimum(np.maximum(share, floor), ceiling)
        moved = clamped - share  # above 0: lifted to a floor; below: cut at a ceiling
        balance = sums(host_row, moved, hosts)[host_row]
        fixed = np.where(balance > 0, moved > 0, (moved < 0) | ~(balance < 0))
        value = clamped[fixed]
        granted[row[fixed]] = value
        remaining_mhz = remaining_mhz - sums(host_row[fixed], value, hosts)
        free = ~fixed
        row, host_row = row[free], host_row[free]
        floor, ceiling, shares = floor[free], ceiling[free], shares[free]
    return granted
