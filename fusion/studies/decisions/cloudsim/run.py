"""Run of a study by the rules of CloudSim."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Floats
from fusion.errors import InvalidInput
from fusion.studies.decisions.cloudsim.cluster import LAUNCH_S, STEP_S, Cluster
from fusion.studies.decisions.cloudsim.start import first_hosts
from fusion.studies.decisions.cloudsim.step_columns import Part, StepColumns
from fusion.studies.decisions.consolidation import Move, Vms
from fusion.studies.decisions.estates import hosts_of, vms_of
from fusion.studies.decisions.overload import Overload
from fusion.studies.decisions.targets import Hosts
from fusion.studies.estate import Estate
from fusion.studies.result import Result

#: Bits of a link per byte of memory that migrates: half of the link is for migrations.
_BITS = 16


def run(
    estate: Estate,
    until_s: float,
    overload: Overload | None,
    *,
    pue: float = 1.0,
    utilisation: bool = False,
) -> Result:
    """Return what the hosts of ``estate`` carry until ``until_s``.

    Without a policy for ``overload``, VMs start on the first host with room, and stay there.
    ``slatah`` is the time in which hosts gave less than was demanded as a share of all their time,
    and ``pdm`` is a share of the demand of all VMs. Raises ``InvalidInput``.
    """
    _check(estate, until_s, overload is not None)
    parts, ends = [], []
    link_bps = estate.host_sizes.link_bps[estate.host_kind]
    for index in range(len(estate.clusters)):
        rows = np.flatnonzero(estate.host_cluster == index)
        members = np.flatnonzero(estate.vm_cluster == index)
        hosts, vms = _in_megabytes(hosts_of(estate, rows)), _in_megabytes(vms_of(estate, members))
        first = first_hosts(hosts, vms, link_bps[rows], overload.limit if overload else None)
        hosts = replace(hosts, memory=np.full(len(rows), math.inf))
        parts.append(Part(Cluster(hosts, vms, first, overload), rows, members))
        ends.append(_Ends(vms, link_bps[rows]))
    step_columns = StepColumns(parts, utilisation)
    at_s = LAUNCH_S + STEP_S
    while at_s <= until_s:
        loads = _Loads(estate, at_s, until_s)
        begun = [part.cluster.begin_step(at_s, loads.at(at_s)[part.vms]) for part in parts]
        step_columns.begin_step(at_s, sum(map(len, begun)))
        for part, its, moves in zip(parts, ends, begun, strict=True):
            for end_s, ended in its.by_instant(at_s, moves):
                if end_s <= until_s:
                    part.cluster.end_moves(end_s, loads.at(end_s)[part.vms], ended)
        step_columns.end_step()
        at_s += STEP_S
    return step_columns.result(estate, pue)


def _check(estate: Estate, until_s: float, moves: bool) -> None:
    if until_s < LAUNCH_S + 2 * STEP_S:
        raise InvalidInput(
            f"under the CloudSim rules, a study runs in steps of {STEP_S:g} s; use at least 15m"
        )
    sizes = estate.host_sizes
    if not sizes.metered.all():
        name = estate.host_kinds[int(sizes.metered.argmin())].name
        raise InvalidInput(
            f"host {name} doesn't have a power curve, which the CloudSim rules need; list its "
            "watts under power"
        )
    if (estate.vm_starts_s > 0).any() or np.isfinite(estate.vm_ends_s).any():
        raise InvalidInput(
            "under the CloudSim rules, all VMs exist for the whole study; remove created_at and "
            "deleted_at, or use the default rules"
        )
    lasting_s = estate.vm_sizes.memory_bytes * _BITS / sizes.link_bps.min(initial=math.inf)
    if moves and (lasting_s >= STEP_S).any():
        name = estate.vm_groups[int(lasting_s.argmax())].name
        raise InvalidInput(
            f"VM {name} would take longer than one {STEP_S:g} s step to migrate, which the "
            "CloudSim rules don't allow; use the default rules for this file"
        )


def _in_megabytes[Columns: (Hosts, Vms)](columns: Columns) -> Columns:
    """Return ``columns`` with memory in whole MiB or else in MB, since CloudSim has one unit."""
    mebibytes = columns.memory / (1 << 20)
    whole = mebibytes == np.floor(mebibytes)
    return replace(columns, memory=np.where(whole, mebibytes, columns.memory / 1e6))


class _Loads:
    """Loads of all VMs within one step, interpolated between two samples; the last one stays."""

    def __init__(self, estate: Estate, at_s: float, until_s: float) -> None:
        self._from_s = at_s // STEP_S * STEP_S
        to_s = self._from_s + STEP_S
        self._first = self._at(estate, self._from_s)
        last = self._at(estate, to_s) if to_s < until_s else self._first
        self._rise = (last - self._first) / STEP_S

    def at(self, at_s: float) -> Floats:
        loads: Floats = self._first + self._rise * (at_s - self._from_s)
        return loads

    @staticmethod
    def _at(estate: Estate, at_s: float) -> Floats:
        loads = np.zeros(estate.vms)
        for rows, part in estate.load.parts:
            loads[rows] = part.at(at_s)
        return loads


class _Ends:
    """Ends of the migrations of a cluster."""

    def __init__(self, vms: Vms, link_bps: Floats) -> None:
        # In the order of CloudSim's operations, since only equal instants are one.
        self._megabytes, self._pace = vms.memory, link_bps / 1e6 / _BITS

    def by_instant(self, at_s: float, moves: Sequence[Move]) -> list[tuple[float, list[Move]]]:
        """Return ``moves``, which begin at ``at_s``, by the instants at which they end."""
        ending: dict[float, list[Move]] = defaultdict(list)
        for vm, host in moves:
            ending[at_s + float(self._megabytes[vm] / self._pace[host])].append((vm, host))
        return sorted(ending.items())
