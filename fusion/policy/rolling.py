"""Forecast of a rolling maintenance: each evacuation starts from the result of the one before."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from fusion.base.reasons import Reason, caused_by, with_brief
from fusion.hosts.states import HostState
from fusion.migration.bottlenecks import Bottleneck
from fusion.migration.contention import Transfer, endings
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import Guest
from fusion.policy.availability.ample_room import RestartNeeds
from fusion.policy.availability.failover_room import FailoverRoom, needs_of, needs_room
from fusion.policy.availability.restarts import Waiting
from fusion.policy.availability.scarce_room import with_expected_load
from fusion.policy.evacuation import evacuation
from fusion.policy.migration_facts import HostFacts, VmFacts, snapshot_of
from fusion.policy.placement import PlacementPolicy, PlacementRequest
from fusion.policy.rules import Tenancy, sentence
from fusion.policy.standby_places import StandbyPlaces
from fusion.settings.migration import HANDOVER_S, Compression, MigrationSettings
from fusion.spec import ClusterSpec
from fusion.storage.local_volumes import choose_datastores, local_space

_GIVES_UP = with_brief(
    "it writes to memory faster than the pages can be sent, so its migration would give up; "
    "choose another no_convergence setting",
    "whose migration would give up",
    "choose another no_convergence setting",
)
_HAS_MOVED = "; it moves there in an earlier turn, so a different host order may help"
_REORDER = "try a different host order"


@dataclass(slots=True, eq=False)
class Resident:
    """VM on ``host``. If it is protected, another host has its ``standby``."""

    facts: VmFacts
    request: PlacementRequest  # for a restart
    guest: Guest
    demand_mhz: float
    host: str
    standby: str = ""


@dataclass(slots=True)
class ExpectedTurn:
    """Figures of one host. VMs that are ``stuck`` there have their reasons, by name."""

    #: Time for waking the host from standby, and for new standbys of protected VMs.
    wait_s: float = 0.0
    evacuation_s: float = 0.0
    return_s: float = 0.0
    migrations: int = 0
    longest_pause_s: float = 0.0
    #: Highest share by which a guest is slowed down.
    throttle_share: float = 0.0
    #: Time in which a protected VM has no standby.
    unprotected_s: float = 0.0
    #: Whether the cluster has room for a failure while the host is away, and once it is back.
    has_room_without: bool = True
    has_room_after: bool = True
    gave_up: int = 0  # migrations that are repeated singly
    stuck: dict[str, str] = field(default_factory=dict)
    #: Number of migrations that each stage limits.
    bottlenecks: Counter[Bottleneck] = field(default_factory=Counter)


class RollForecast:
    """A cluster in which the turns of hosts are played through.

    ``hosts`` and ``tenancy`` count none of ``vms`` yet.
    """

    def __init__(
        self,
        cluster: ClusterSpec,
        hosts: Sequence[HostFacts],
        vms: Sequence[Resident],
        *,
        tenancy: Tenancy | None,
        policy: PlacementPolicy,
        has_switch: bool,
    ) -> None:
        self._cluster, self._vms, self._tenancy, self._policy = cluster, vms, tenancy, policy
        self._hosts = list(hosts)
        self._rows = {host.spec.name: row for row, host in enumerate(hosts)}
        self._endpoints = {
            it.spec.name: Endpoint.of(it.spec, has_switch=has_switch) for it in hosts
        }
        #: Host of each VM before the first turn.
        self._homes = {vm: vm.host for vm in vms}
        self._place_in_order = {vm: place for place, vm in enumerate(vms)}
        #: VMs that have a standby, except while their hosts take turns.
        self._protected = [vm for vm in vms if vm.standby]
        self._residents: list[set[Resident]] = [set() for _ in hosts]
        #: VMs that the failure of each row would restart, and their needs.
        self._waiting: dict[int, list[Waiting]] = {}
        self._needs: dict[int, RestartNeeds] = {}
        self._changed_rows = set(self._rows.values())
        for vm in vms:
            self._count(vm, 1)
        self._broken_before = self._broken_rules()

    def take_turn(self, host: str, away_s: float, *, bring_back: bool) -> ExpectedTurn:
        """Empty ``host``, keep it out of use for ``away_s``, and return the figures."""
        turn = ExpectedTurn(wait_s=self._wake(self._rows[host]))
        own = self._vms_on(self._rows[host])
        pairs = [vm for vm in self._protected if vm.standby and host in (vm.host, vm.standby)]
        for vm in pairs:
            if vm.host == host:
                turn.longest_pause_s = HANDOVER_S
            self._place(vm, vm.standby if vm.host == host else vm.host)
        moves = self._move(self._destinations(host, turn))
        moved_s, copied_s = self._carry_out(moves, self._protect(pairs, avoided=host), turn)
        turn.evacuation_s += moved_s
        turn.has_room_without = self._has_room(away=host)
        back_s = turn.evacuation_s + away_s
        turn.unprotected_s = min(copied_s, back_s) if all(vm.standby for vm in pairs) else back_s

        returning = [vm for vm in own if bring_back and vm.host != host]
        rest_s = max(copied_s - back_s, 0.0) * any(vm not in returning for vm in pairs)
        moves = self._move(dict.fromkeys(sorted(returning, key=lambda vm: vm.facts.number), host))
        copies = self._protect([vm for vm in pairs if not vm.standby and vm not in returning])
        turn.return_s, copied_s = self._carry_out(moves, copies, turn)
        # A protected VM returns without its standby.
        if copies := self._protect([vm for vm in pairs if vm in returning]):
            copied_s = max(copied_s, turn.return_s + self._carry_out({}, copies, turn)[1])
        turn.unprotected_s += max(rest_s, copied_s)
        turn.wait_s += max(rest_s, copied_s, turn.return_s) - turn.return_s
        turn.has_room_after = turn.has_room_without or self._has_room()
        return turn

    def newly_broken_rules(self) -> list[str]:
        """Return the rules that the turns so far have broken, as clauses."""
        return [rule for rule in self._broken_rules() if rule not in self._broken_before]

    def _broken_rules(self) -> list[str]:
        if self._tenancy is None:
            return []
        places = [(vm.facts.rules, self._rows[vm.host]) for vm in self._vms if vm.facts.rules]
        broken = (rule for rules, row in places for rule in self._tenancy.broken(rules, row, row))
        return list(dict.fromkeys(map(sentence, broken)))

    def _has_room(self, away: str = "") -> bool:
        kept_back = np.array([it.withdrawn or it.spec.name == away for it in self._hosts])
        self._update_restarts()
        hosts = snapshot_of(self._hosts, kept_back, self._tenancy)
        hosts = with_expected_load(hosts, np.array([it.cpu_expected_mhz for it in self._hosts]))
        room = FailoverRoom(hosts, self._waiting, self._cluster, self._policy)
        return room.survives_any_failure(self._needs)

    def _update_restarts(self) -> None:
        """Find the restarts of those hosts whose VMs have changed."""
        for row in sorted(self._changed_rows):
            self._waiting[row] = [
                Waiting.of(vm.facts.number, vm.facts.spec, vm.request)
                for vm in self._vms_on(row)
                if needs_room(vm.facts.spec, self._cluster) and not vm.standby
            ]
            self._needs[row] = needs_of(self._waiting[row])
        self._changed_rows.clear()

    def _vms_on(self, row: int) -> list[Resident]:
        return sorted(self._residents[row], key=self._place_in_order.__getitem__)

    def _destinations(self, host: str, turn: ExpectedTurn) -> dict[Resident, str]:
        """Return the moves that empty ``host``, with hosts on standby as far as it needs them."""
        row, tenancy = self._rows[host], self._tenancy and self._tenancy.copy()
        vms = {vm.facts.number: vm for vm in self._vms_on(row)}
        if tenancy is not None:
            for vm in vms.values():
                tenancy.add(vm.facts.rules, row, -1)
        while True:
            plan = evacuation(
                [vm.facts for vm in vms.values()],
                self._hosts[row].spec,
                self._hosts,
                self._cluster,
                policy=self._policy,
                settings=self._cluster.migration,
                tenancy=tenancy,
            )
            resting = [place for place, each in enumerate(self._hosts) if each.standby]
            if not (plan.stuck and resting):
                break
            turn.evacuation_s = max(turn.evacuation_s, self._wake(resting[0]))
        for each in plan.stuck:
            reason = each.reason
            has_moved = self._homes[vms[each.vm.number]] != host
            if has_moved and isinstance(reason, Reason) and reason.remedy:
                text = caused_by(reason + _HAS_MOVED, reason)
                reason = with_brief(text, reason.brief, f"{reason.remedy}, or {_REORDER}")
            turn.stuck[each.vm.spec.name] = reason
        return {vms[move.vm.number]: move.destination for move in plan.moves}

    def _move(self, destinations: dict[Resident, str]) -> dict[Resident, Transfer]:
        """Put VMs on their ``destinations``; return the transfers that bring them there."""
        settings = self._cluster.migration
        moves = {vm: self._transfer(vm, host, settings) for vm, host in destinations.items()}
        datastores = self._plan_datastores(destinations)
        for vm, host in destinations.items():
            self._place(vm, host, datastores.get(vm, ()))
        return moves

    def _plan_datastores(self, destinations: dict[Resident, str]) -> dict[Resident, list[str]]:
        """Choose as the VRM does when it queues them: each VM reserves its thin volumes in full."""
        hosts = {host.spec.name: host for host in self._hosts}
        datastores = {}
        for vm, name in destinations.items():
            if vm.facts.with_disks:
                spec = vm.facts.spec
                host = hosts[name]
                datastores[vm] = choose_datastores(spec, self._cluster, name, host.local_free)
                hosts[name] = host.with_space(host.space_for(spec, self._cluster))
        return datastores

    def _carry_out(
        self, moves: dict[Resident, Transfer], copies: Sequence[Transfer], turn: ExpectedTurn
    ) -> tuple[float, float]:
        """Return the times of ``moves``, and of the ``copies`` of standbys beside them.

        Migrations that give up are repeated singly.
        """
        vms, together_s, singly_s, copied_s = list(moves), 0.0, 0.0, 0.0
        for end in endings([*moves.values(), *copies]):
            if end.place >= len(vms):
                copied_s = end.after_s
                continue
            vm, together_s = vms[end.place], end.after_s
            if not end.forecast.gives_up:
                turn.migrations += 1
                turn.longest_pause_s = max(turn.longest_pause_s, end.forecast.downtime_s)
                turn.throttle_share = max(turn.throttle_share, end.forecast.throttle_share)
                turn.bottlenecks[end.bottleneck] += 1
            elif len(vms) > 1 or copies:
                turn.gave_up += 1
                singly_s += self._carry_out({vm: moves[vm]}, (), turn)[0]
            else:
                turn.stuck[vm.facts.spec.name] = _GIVES_UP
                self._place(vm, moves[vm].source.name)
        return together_s + singly_s, copied_s

    def _protect(self, vms: Sequence[Resident], avoided: str = "") -> list[Transfer]:
        """Give ``vms`` standbys as the VRM would; return their first copies."""
        if not vms:
            return []
        standbys = StandbyPlaces([host.spec for host in self._hosts], [self._cluster])
        for vm in self._protected:
            if vm.standby:
                standbys.record(vm.request, self._rows[vm.host], self._rows[vm.standby])
        for vm in vms:
            standbys.expect(vm.request, self._rows[vm.host])
        closed = [it.withdrawn or it.spare or it.spec.name == avoided for it in self._hosts]
        hosts = snapshot_of(self._hosts, np.array(closed), self._tenancy)
        copies, fast = [], MigrationSettings(Compression.LZ4)
        for vm in vms:
            if standbys.add(vm.request, self._rows[vm.host], hosts, self._policy):
                self._count(vm, -1)
                vm.standby = hosts.names[standbys.row_of[vm.request.vm]]
                self._count(vm, 1)
                copies.append(self._transfer(vm, vm.standby, fast)._replace(needs_slot=False))
        return copies

    def _transfer(self, vm: Resident, to: str, settings: MigrationSettings) -> Transfer:
        return Transfer(vm.guest, settings, self._endpoints[vm.host], self._endpoints[to])

    def _wake(self, row: int) -> float:
        """Switch a host on if it is on standby; return the time that this takes."""
        host = self._hosts[row]
        if not host.standby:
            return 0.0
        self._hosts[row] = replace(host, state=HostState.NORMAL, standby=False, withdrawn=False)
        return host.spec.boot_s

    def _place(self, vm: Resident, host: str, datastores: Sequence[str] = ()) -> None:
        """Put ``vm`` on ``host``, without a standby."""
        self._count(vm, -1)
        if vm.facts.with_disks:
            self._count_disks(vm, -1)
            spec = self._hosts[self._rows[host]].spec_here(vm.facts.spec, self._cluster, datastores)
            vm.facts = replace(vm.facts, spec=spec)
            self._count_disks(vm, 1)
        vm.host, vm.standby = host, ""
        self._count(vm, 1)

    def _count_disks(self, vm: Resident, times: int) -> None:
        spec, row = vm.facts.spec, self._rows[vm.facts.spec.local_host]
        space = local_space(spec, self._cluster, filled=False)
        self._hosts[row] = self._hosts[row].with_space(space, times)

    def _count(self, vm: Resident, times: int) -> None:
        """Add ``vm`` and its standby to the load of their hosts; ``times=-1`` removes them."""
        for name, demand_mhz in ((vm.host, vm.demand_mhz), (vm.standby, 0.0)):
            if name:
                row = self._rows[name]
                self._hosts[row] = self._hosts[row].with_vm(vm.facts.spec, demand_mhz, times)
        row = self._rows[vm.host]
        self._changed_rows.add(row)
        if times > 0:
            self._residents[row].add(vm)
        else:
            self._residents[row].remove(vm)
        if self._tenancy is not None:
            self._tenancy.add(vm.facts.rules, row, times)
