"""Models of the datastores of a role, in step with renewals, volumes, time and the store."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress

from cluster.files.pool_states import state_to_text
from cluster.roles.storage.pools.records import PoolRecords
from cluster.roles.storage.store import ArrayStore
from cluster.rpc.v1.pools_pb2 import PoolStates
from cluster.rpc.v1.storage_pb2 import RenewReply
from cluster.runtime.clock import Clock, calendar_s
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger
from cluster.runtime.quiet import SkipConditions
from fusion.base.periods import ROUNDING_S
from fusion.base.volume_id import VolumeId
from fusion.spec import ArraySpec
from fusion.storage.layers import chain
from fusion.storage.pool_spec import Condition, Departure, PoolState, volume_key, worst
from fusion.storage.replication import Pool
from fusion.storage.silence import RENEWAL_GRACE, Silence
from fusion.storage.volumes import Volume, Volumes

log = Logger(__name__)


class PoolKeeper:
    """Every change of a model is durable before a volume is served by it.

    Silence is judged on the role's clock, which stands still in skipped time. Stalls and rebuilds
    follow the calendar. No method may be called within a transaction of the store.
    """

    def __init__(
        self, spec: ArraySpec, volumes: Volumes, store: ArrayStore, clock: Clock, renewal_s: float
    ) -> None:
        self._volumes, self._store, self._clock = volumes, store, clock
        #: Longest time between two updates while this role runs.
        self._tick_s = RENEWAL_GRACE * renewal_s
        self._began_s = clock.now()  # makes ``version`` unique across restarts
        self._awake_s = self._began_s  # instant of the last update
        store.pools.create()
        self._records = PoolRecords(store.pools)
        stored = self._records.load()
        self.pools = {
            each.name: Pool(each.pool, self._used_bytes(each.name), stored.get(each.name))
            for each in spec.datastores
            if each.pool is not None
        }
        #: Volumes that wait or are lost.
        self.unserved: dict[VolumeId, Condition] = {}
        #: Rises whenever the pools stop serving a volume.
        self.interruptions = 0
        #: Differs after each change of pools or volumes, and after a restart.
        self.version = ""
        #: Number of commits that have changed something.
        self._changes = 0
        #: Total time in which a volume was stalled or blocked, before ``_waits_since_s``.
        self._waited_s = 0.0
        #: Calendar instant from which the present wait counts; infinite if no volume waits.
        self._waits_since_s = math.inf
        #: Names of the datastores that have disks in each host.
        self._of_host: dict[str, list[str]] = {}
        for name, pool in self.pools.items():
            for host in pool.spec.hosts:
                self._of_host.setdefault(host, []).append(name)
        self._silence = Silence(self._of_host, renewal_s, clock.now(), store.pools.load_arrived())
        #: Hosts that have announced their departure, and do not return by renewing.
        self.withdrawn = self._departed(Departure.ANNOUNCED)
        #: Called when ``on_no_side`` has changed.
        self.withdrawn_changed = Event[[]]()
        #: Beginning and end of the last stall after a clean stop, on the calendar.
        self._short_stall_s = -math.inf, -math.inf
        #: Time after that end for which renewals are told of it.
        self._told_s = 2 * renewal_s
        self._outvoted: set[str] = set()
        #: Whether the models ignore hosts and time, as a forecast needs during its launch.
        self._paused = not stored and any(it.spec.state.paused for it in self.pools.values())
        #: Pools that lack a host, or have changed since the last commit. Updates skip all others.
        self._unsettled = dict(self.pools)
        #: Condition of each pool in its last line of the log.
        self._logged = dict.fromkeys(self.pools, Condition.HEALTHY)
        #: ``Volumes.changes`` when the models last got the volumes.
        self._volume_changes = -1
        #: Volumes that may have come to a datastore or left it since then.
        self._places_changed = volumes.track_places()
        self._doubt_all_places()
        self._due_s = -math.inf  # next change of a model, on the calendar
        self.update()

    async def keep_time(self, until: asyncio.Future[None]) -> None:
        """Check the models regularly, so that a longer pause shows that the role stood still."""
        while not until.done():
            self.refresh()
            with suppress(TimeoutError):
                async with self._clock.timeout(self._tick_s):
                    await asyncio.wait([until])
        await until

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._paused:
            return
        due_in_s = self._due_s - calendar_s(self._clock)
        if Condition.STALLED in self.unserved.values():
            conditions.expect("a pool is stalling", due_in_s)
        else:
            conditions.schedule(due_in_s)
        if self.past_short_stall():
            conditions.busy_with("hosts are learning of a stall")

    def short_stall_left_s(self) -> float:
        """Return the rest of the stall after a clean stop, if volumes wait for nothing else."""
        end_s = self._short_stall_s[1]
        if (left_s := end_s - calendar_s(self._clock)) <= 0.0:
            return 0.0
        (pool,) = self.pools.values()
        is_all = pool.now_s + pool.stall_left_s() <= end_s + ROUNDING_S
        return left_s if is_all and pool.condition is Condition.STALLED else 0.0

    def past_short_stall(self) -> RenewReply.ShortStall | None:
        """Return the stall after a clean stop, if it has just ended."""
        from_s, to_s = self._short_stall_s
        age_s = calendar_s(self._clock) - to_s
        is_recent = 0.0 <= age_s < self._told_s
        return (
            RenewReply.ShortStall(id=to_s, lasted_s=to_s - from_s, age_s=age_s)
            if is_recent
            else None
        )

    async def outlast_short_stall(self) -> None:
        """Hold a write that would otherwise be repeated only long after that stall."""
        if left_s := self.short_stall_left_s():
            await self._clock.sleep(left_s + ROUNDING_S)

    def is_due(self, within_s: float) -> bool:
        """Return whether an update would find a silent host, or a model changes within a time."""
        is_silent = self._clock.now() > self._silence.next_s()
        return is_silent or self._due_s <= calendar_s(self._clock) + within_s

    def waited_s(self, now_s: float) -> float:
        """Return the time in which any volume was stalled or blocked, since the role began."""
        return self._waited_s + max(0.0, now_s - self._waits_since_s)

    def refresh(self) -> None:
        """Update the models even if no change is due, so that progress and space are current."""
        self._due_s = -math.inf
        self.update()

    def update(self, names: Mapping[int, str] = {}) -> None:
        """Apply silent hosts, the passed time, and new or deleted volumes to the models.

        ``names`` has the names of VMs by number, from which the holders of new volumes are drawn.
        """
        now_s, skipped_s = self._clock.now(), self._clock.skipped_s
        # A late update shows that this role stood still. Hosts could not renew in that time.
        if now_s - self._awake_s > 1.25 * self._tick_s:
            self._silence.excuse(now_s - self._awake_s - self._tick_s / 2)
        self._awake_s = now_s
        is_same = self._volumes.changes == self._volume_changes
        if is_same and now_s <= self._silence.next_s() and now_s + skipped_s < self._due_s:
            return
        while (silent_s := self._silence.next_s()) < now_s:
            for how, hosts in self._silence.take_next().items():
                for name in self._datastores_of(hosts):
                    self._advanced(name, silent_s + skipped_s).leave(hosts, how)
        for name in self._unsettled:
            self._advanced(name, now_s + skipped_s)
        if not is_same:
            self._follow_volumes(names)
        self._commit(volumes_changed=not is_same)

    def states(self) -> PoolStates:
        """Return the states as of the last refresh, without changing anything."""
        stores = map(self._volumes.datastore, self.pools)
        return PoolStates(
            datastore=self.pools,
            state=[state_to_text(each.state()) for each in self.pools.values()],
            used_bytes=[
                it.allocated_bytes - it.gone_bytes - it.ballast_bytes - it.copied_bytes
                for it in stores
            ],
        )

    def impose(self, states: Mapping[str, PoolState], names: Mapping[int, str]) -> None:
        """Go on from ``states``, as a forecast does after its launch. VMs have these ``names``."""
        self.update()
        now_s = calendar_s(self._clock)
        self._paused = any(each.paused for each in states.values())
        for name, pool in self.pools.items():
            self.pools[name] = Pool(pool.spec, pool.used_bytes, states[name].moved_to(now_s))
        self._unsettled = dict(self.pools)
        self.withdrawn = self._departed(Departure.ANNOUNCED)
        self.withdrawn_changed()
        self._doubt_all_places()
        self._follow_volumes(names)
        for host in self._departed(Departure.SILENT) | self._departed(Departure.LATE):
            self._silence.forget(host)
        silent = [host for host in self._of_host if not self._silence.is_heard(host)]
        with self.changing(silent) as pools:
            for pool in pools:
                pool.leave(silent)

    # --- hosts

    @property
    def on_no_side(self) -> set[str]:
        """Hosts that cannot win a split of their pool."""
        return self.withdrawn | self._outvoted

    def note_witness(self, *, answers: bool) -> None:
        """Record whether the only pool of this role reaches its witness."""
        (pool,) = self.pools.values()
        if pool.witness.answers != answers:
            with self.changing(pool.spec.hosts) as pools:
                for each in pools:
                    each.set_witness(answers=answers)

    def note_renewal(
        self, hosts: Iterable[str], without: Collection[str] = (), awaiting: Iterable[str] = ()
    ) -> None:
        """Hear ``hosts``, of which some are ``without`` their controllers, or ``awaiting`` them."""
        self.update()
        now_s = self._clock.now()
        own = [host for host in hosts if host in self._of_host]
        if without or awaiting:
            left = self._departed(Departure.SILENT) | self.withdrawn
            down = {*without, *left.intersection(awaiting)}.intersection(own)
            own = [host for host in own if host not in down]
            self._silence.expire(down, now_s - ROUNDING_S)
            self.update()
        back = [it for it in own if not self._silence.is_heard(it) and it not in self.withdrawn]
        if arrived := [host for host in own if host in self._silence.awaited]:
            with self._store.transaction():
                self._store.pools.add_arrived(arrived)
        for host in own:
            self._silence.hear(host, now_s)
        self._join(back)

    def miss_at_once(self, stopped_hosts: Iterable[str]) -> None:
        """Count hosts that have died or hang during a fault of the pool's links as silent.

        The sides of a split change at that instant. A pool that still waited for their renewals
        would meanwhile serve the losing side with the copies of dead hosts.
        """
        self._silence.expire(stopped_hosts, self._clock.now())

    def hold(self, host: str) -> None:
        """Take a host out by a clean stop, until it is released."""
        self.withdrawn.add(host)
        self.withdrawn_changed()
        with self.changing([host]) as pools:
            for pool in pools:
                was_served = pool.living_condition.served
                pool.stop(host)
                if was_served and pool.spec.clean_stall_s and (left_s := pool.stall_left_s()):
                    self._short_stall_s = pool.now_s, pool.now_s + left_s

    def release_all_but(self, withdrawn: Collection[str]) -> None:
        released = sorted(self.withdrawn.difference(withdrawn))
        self.withdrawn.difference_update(released)
        if released:
            self.withdrawn_changed()
        self._join([host for host in released if self._silence.is_heard(host)])

    def set_destroyed(self, hosts: Collection[str]) -> None:
        """Name the hosts whose disks are destroyed; others that had such disks get empty ones."""
        before = {host for pool in self.pools.values() for host in pool.destroyed}
        new, repaired = sorted(set(hosts) - before), sorted(before.difference(hosts))
        with self.changing([*new, *repaired]) as pools:
            for pool in pools:
                pool.destroy(new)
                pool.replace_disks(repaired)

    @contextmanager
    def changing(self, hosts: Iterable[str]) -> Iterator[list[Pool]]:
        """Yield the pools of ``hosts`` as they are now, and store them afterwards."""
        self.update()
        now_s = calendar_s(self._clock)
        yield [self._advanced(name, now_s) for name in self._datastores_of(hosts)]
        self._commit()

    def _join(self, hosts: Collection[str]) -> None:
        absent = [
            host
            for host in hosts
            if any(host in self.pools[name].absences for name in self._of_host[host])
        ]
        if absent:
            with self.changing(absent) as pools:
                for pool in pools:
                    pool.join(absent)

    def _departed(self, how: Departure) -> set[str]:
        absences = (each for pool in self.pools.values() for each in pool.absences.values())
        return {each.host for each in absences if each.departure is how}

    def _datastores_of(self, hosts: Iterable[str]) -> list[str]:
        """Return the datastores that follow ``hosts``."""
        if self._paused:
            return []
        return list(dict.fromkeys(name for it in hosts for name in self._of_host.get(it, ())))

    # --- models, volumes and the store

    def _advanced(self, name: str, to_s: float) -> Pool:
        """Return a pool at the instant ``to_s``, and include it in the next commit."""
        pool = self._unsettled[name] = self.pools[name]
        if not self._paused:
            pool.advance(to_s)
        pool.used_bytes = self._used_bytes(name)
        return pool

    def _used_bytes(self, name: str) -> int:
        datastore = self._volumes.datastore(name)
        return datastore.allocated_bytes - datastore.gone_bytes

    def _doubt_all_places(self) -> None:
        """Have all volumes compared with models that come from a store or a forecast."""
        for volume in self._volumes.all():
            self._places_changed[volume.disk.datastore, volume.id] = None
        for name, pool in self.pools.items():
            # Other keys are those of an export, whose volumes are yet to be created.
            for identity in filter(None, map(VolumeId.parse, pool.volumes)):
                self._places_changed[name, identity] = None

    def _follow_volumes(self, names: Mapping[int, str]) -> None:
        self._volume_changes = self._volumes.changes
        changed: dict[str, list[VolumeId]] = {}
        for name, identity in self._places_changed:
            changed.setdefault(name, []).append(identity)
        self._places_changed.clear()
        for name in self.pools:
            if name in changed:
                self._follow_volumes_of(name, changed[name], names)

    def _follow_volumes_of(
        self, name: str, changed: Iterable[VolumeId], names: Mapping[int, str]
    ) -> None:
        """Add those of the ``changed`` volumes that came to a pool; discard those that left."""
        known = self.pools[name].volumes
        gone: list[str] = []
        seeds: dict[str, str] = {}
        for identity in changed:
            key = str(identity)
            volume = self._volumes.known(identity)
            is_there = volume is not None and volume.disk.datastore == name
            if is_there and key not in known:
                number, place = identity
                seeds[key] = volume_key(names[number], place) if number in names else key
            elif not is_there and key in known:
                gone.append(key)
        if not (gone or seeds):
            return
        pool = self._advanced(name, calendar_s(self._clock))
        pool.discard(gone)
        renamed = [seed for seed in dict.fromkeys(seeds.values()) if seed in known]
        pool.add(seeds)
        self._records.note_volumes(name, pool, [*gone, *renamed], seeds)

    def _commit(self, *, volumes_changed: bool = False) -> None:
        """Store the changed models, and only then change which volumes are served."""
        changed = {
            it: pool for it, pool in self._unsettled.items() if self._records.is_behind(it, pool)
        }
        if changed or volumes_changed:
            with self._store.transaction():
                for name, pool in changed.items():
                    self._records.write(name, pool)
            self._changes += 1
            self.version = f"{self._began_s!r}/{self._changes}"
            self._find_unserved()
            self._find_outvoted()
        for name, pool in self._unsettled.items():
            self._volumes.datastore(name).do_without(pool.ballast_bytes)
            if pool.condition is not self._logged[name]:
                self._logged[name] = pool.condition
                log.warning(f"datastore {pool.condition}", datastore=name, missing=pool.missing)
        self._unsettled = {name: pool for name, pool in self._unsettled.items() if pool.absences}
        self._due_s = min((it.next_change_s() for it in self._unsettled.values()), default=math.inf)

    def _find_outvoted(self) -> None:
        outvoted = {host for pool in self.pools.values() for host in pool.outvoted}
        if outvoted != self._outvoted:
            self._outvoted = outvoted
            self.withdrawn_changed()

    def _find_unserved(self) -> None:
        before = self.unserved
        self.unserved = {}
        if not all(pool.condition.served for pool in self.pools.values()):
            for volume in self._volumes.all():
                if not (condition := condition_in(self.pools, volume)).served:
                    self.unserved[volume.id] = condition
        if self.unserved.keys() - before.keys():
            self.interruptions += 1
        now_s = calendar_s(self._clock)
        waits = any(each is not Condition.LOST for each in self.unserved.values())
        self._waited_s, self._waits_since_s = self.waited_s(now_s), now_s if waits else math.inf


def condition_in(pools: Mapping[str, Pool], volume: Volume) -> Condition:
    """Return the condition of a volume. A linked clone needs the volume that it reads, too."""
    parts = (
        (pools[node.disk.datastore], str(VolumeId(node.vm_number, node.disk.index)))
        for node in chain(volume)
    )
    return worst(pool.condition_of(key) for pool, key in parts if key in pool.volumes)
