"""Storage arrays of a simulated world: one process each, or two nodes with a standby."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from cluster.roles.active_standby.witness import WitnessService
from cluster.roles.storage.array import StorageArray
from cluster.runtime.clock import calendar_s
from cluster.runtime.hooks import Event
from cluster.runtime.logged_stores import LoggedStore
from cluster.runtime.network import Network
from cluster.runtime.role import Endpoint
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.world.process import SimulatedProcess
from fusion.base import seeds
from fusion.errors import FusionError
from fusion.spec import ArraySpec, Datacenter

if TYPE_CHECKING:
    from cluster.roles.active_standby.gate import Gate
    from cluster.roles.storage.pools.keeper import PoolKeeper
    from cluster.simulated.world.active_standby import SimulatedPair


class _ServiceTimes(np.random.Generator):
    """Generator of an array, which counts its service times."""

    drawn = 0

    def exponential(self, scale: Any = 1.0, size: Any = None) -> Any:
        self.drawn += 1 if size is None else size
        return super().exponential(scale, size)


class SimulatedArrays:
    """``roles`` has the current incarnation of each array; of a pair, the one that served last."""

    def __init__(
        self,
        datacenter: Datacenter,
        seed: int,
        fabric: Fabric,
        witness: WitnessService,
        make_process: Callable[[str], SimulatedProcess],
    ) -> None:
        self._datacenter = datacenter
        self._seed = seed
        self._fabric = fabric
        self._make_process = make_process
        self._specs = {spec.name: spec for spec in datacenter.arrays}
        self.roles: dict[str, StorageArray] = {}
        #: Nodes of the arrays with a standby.
        self.pairs: dict[str, SimulatedPair[StorageArray]] = {
            spec.name: self._make_pair(spec, witness) for spec in datacenter.arrays if spec.standby
        }
        #: Called with an array when one of its nodes has begun to serve.
        self.became_active = Event[[str]]()
        #: Called when ``withdrawn`` may have changed.
        self.withdrawn_changed = Event[[]]()
        self._processes: dict[str, SimulatedProcess] = {}
        #: Hosts without disks, once for each active fault.
        self.destroyed: list[str] = []
        self._waited_s: dict[str, float] = {}  # in earlier incarnations
        self._starts: Counter[str] = Counter()
        self._generators: dict[str, _ServiceTimes] = {}  # of the last incarnations

    def pair_of(self, node: str) -> SimulatedPair[StorageArray]:
        return next(pair for pair in self.pairs.values() if node in pair.names)

    def process(self, name: str) -> SimulatedProcess | None:
        """Return the living process that runs the array ``name``, if there is one."""
        process = self._processes.get(name)
        return process if process is not None and process.alive else None

    def living_pools(self) -> list[PoolKeeper]:
        return [it.pools for name, it in self.roles.items() if it.pools and self.process(name)]

    @property
    def withdrawn(self) -> set[str]:
        """Hosts that are on no side of a split, as after a departure for maintenance."""
        keepers = (role.pools for role in self.roles.values() if role.pools is not None)
        return {host for keeper in keepers for host in keeper.on_no_side}

    def waited_s(self, name: str, now_s: float) -> float:
        """Return the time in which volumes of a role on hosts were stalled or blocked."""
        pools = self.roles[name].pools if name in self.roles else None
        return self._waited_s.get(name, 0.0) + (pools.waited_s(now_s) if pools else 0.0)

    def dropped(self, name: str) -> int:
        """Return the number of commits that takeovers of the array ``name`` have undone."""
        return self.pairs[name].all_dropped if name in self.pairs else 0

    async def start(self, name: str) -> None:
        """Start an array, or those of its nodes that are down.

        Raises ``FusionError`` where it is running already, or is killed before it serves.
        """
        if name in self.pairs:
            await self.pairs[name].start_all()
            return
        if self.process(name) is not None:
            raise FusionError(f"the array {name} runs already; kill it first")
        process = self._processes[name] = self._make_process(name)
        await process.start(self._make_single)

    def reseed(self, seed: int) -> None:
        """Use ``seed`` from now on for all chances."""
        self._seed = seed
        for name, generator in self._generators.items():
            generator.bit_generator.state = self._generator(name).bit_generator.state

    def operations(self) -> list[int]:
        """Return the number of service times that each array has drawn since its start."""
        return [generator.drawn for generator in self._generators.values()]

    def skip_service_times(self, operations: Sequence[int]) -> None:
        """Use up the service times of a number of ``operations`` on each array."""
        for generator, count in zip(self._generators.values(), operations, strict=False):
            generator.exponential(size=count)

    def _make_single(self, process: SimulatedProcess) -> StorageArray:
        name = process.name
        self._waited_s[name] = self.waited_s(name, calendar_s(process.clock))
        array = self.roles[name] = StorageArray(
            spec=self._specs[name],
            endpoint=_endpoint(name),
            lease_s=self._datacenter.lease_s,
            clock=process.clock,
            network=process.network,
            stores=process.stores,
            generator=self._next_generator(name),
            standby_vrm=self._datacenter.standby_vrm,
            renewal_s=self._datacenter.renewal_s,
        )
        array.withdrawn_changed.follow(self.withdrawn_changed)
        array.set_destroyed(set(self.destroyed))
        return array

    def _make_pair(self, spec: ArraySpec, witness: WitnessService) -> SimulatedPair[StorageArray]:
        # Only the file can give an array a standby, so other datacenters need not import pairs.
        from cluster.roles.active_standby import array_node
        from cluster.simulated.world.active_standby import SimulatedPair

        def make_held(
            process: SimulatedProcess,
            network: Network,
            gate: Gate,
            follow: Callable[[LoggedStore], None],
        ) -> StorageArray:
            return array_node.held_array(
                spec,
                gate,
                follow,
                endpoint=_endpoint(spec.name),
                lease_s=self._datacenter.lease_s,
                renewal_s=self._datacenter.renewal_s,
                clock=process.clock,
                network=network,
                stores=process.stores,
                generator=self._next_generator(spec.name),
                standby_vrm=self._datacenter.standby_vrm,
            )

        return SimulatedPair(
            list(array_node.array_node_names(spec).values()),
            witness,
            array_node.array_pair_times(spec, self._datacenter),
            make_process=self._make_process,
            make_role=make_held,
            changed=partial(self._changed, spec.name),
        )

    def _changed(
        self, name: str, role: StorageArray | None, process: SimulatedProcess | None
    ) -> None:
        self._fabric.population += 1
        if role is None or process is None:
            del self._processes[name]
            return
        former = self.roles.get(name)
        if former is not None and former.facts is not None:
            former.facts.drop_followers()
        self.roles[name], self._processes[name] = role, process
        self.became_active(name)

    def _next_generator(self, name: str) -> np.random.Generator:
        self._starts[name] += 1
        self._generators[name] = _ServiceTimes(self._generator(name).bit_generator)
        return self._generators[name]

    def _generator(self, name: str) -> np.random.Generator:
        return seeds.generator(self._seed, "array", name, str(self._starts[name]))


def _endpoint(name: str) -> Endpoint:
    return Endpoint(name, f"sim:{name}", "", 0)
