"""Custom policies for overload under the rules of published studies."""

from __future__ import annotations

from typing import ClassVar

import numpy as np

from fusion.arrays import Bools, Floats
from fusion.errors import InvalidInput
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.policies import HostLoads, PolicyFailed
from fusion.studies.decisions.overload import FALLBACK, SAMPLES
from fusion.studies.estate import Estate


class OwnLimits:
    """Overload detection by ``limits(hosts)`` of a custom policy.

    Published rules examine how loaded hosts would be, without naming them. So the policy gets hosts
    without names, which all have the mean size of those of the estate.
    """

    samples: ClassVar[int] = SAMPLES
    limit: ClassVar[float] = FALLBACK
    weights: ClassVar[Floats] = np.zeros(0)

    def __init__(self, policy: CustomPolicy, estate: Estate) -> None:
        self._policy = policy
        sizes, kind = estate.host_sizes, estate.host_kind
        self._cores = round(float(sizes.cores[kind].mean()))
        self._cpu_mhz = float(sizes.cpu_mhz[kind].mean())
        self._memory_bytes = round(float(sizes.memory_bytes[kind].mean()))

    def over(self, load: Floats, history: Floats) -> Bools:
        """Return which hosts are overloaded. Raises ``InvalidInput`` if the policy fails."""
        try:
            limits = self._policy.limits(self._hosts(load, history))
        except PolicyFailed as problem:
            raise InvalidInput(str(problem)) from None
        found: Bools = load > limits
        return found

    def is_over(self, load: float, history: Floats) -> bool:
        """Return whether one host is overloaded."""
        return bool(self.over(np.array([load]), history[:, None].copy())[0])

    def _hosts(self, load: Floats, history: Floats) -> HostLoads:
        count, nothing = len(load), np.zeros(len(load))
        demand_mhz = load * self._cpu_mhz
        return HostLoads(
            cluster="",
            names=("",) * count,
            cores=np.full(count, self._cores),
            cpu_mhz=np.full(count, self._cpu_mhz),
            memory_bytes=np.full(count, self._memory_bytes),
            demand_mhz=demand_mhz,
            deviation_mhz=(history.std(axis=0) if len(history) else nothing) * self._cpu_mhz,
            committed_bytes=nothing,
            committed_mhz=demand_mhz,
            reserved_mhz=nothing,
            vcpus=nothing,
            present_mhz=demand_mhz,
            history=history[::-1],
            limits=nothing,
        )
