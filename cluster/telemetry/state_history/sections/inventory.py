"""Configuration of VMs and hosts, and the rules for their placement."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any

from cluster.rpc.v1 import balancing_pb2, network_pb2, vrm_pb2
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.state_history.sections.pace import Pace
from cluster.telemetry.state_history.sections.section import Channel, Patch, word
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from fusion.vms.states import vm_id, vm_number

#: VMs in one request. The VRM interrupts longer answers, which a simulation cannot wait for.
BATCH = 250
#: Most VMs that are read in one sample.
MOST = 8 * BATCH
#: Objects that are read again without a sign of a change, and the samples between two such turns.
TURN, TURN_SAMPLES = 50, 5
#: Share of the memory of a host by which its use has to change before that is kept.
_MEMORY_STEP = 0.01


class _Turns[T]:
    """Round robin over all objects, for changes that no counter of the VRM shows.

    Its cost does not grow with the datacenter.
    """

    def __init__(self) -> None:
        self._pace = Pace(soonest=TURN_SAMPLES - 1, latest=TURN_SAMPLES - 1)
        self._next = 0

    def due(self, everything: Sequence[T]) -> Sequence[T]:
        if not self._pace.is_time(None):
            return ()
        first = self._next if self._next < len(everything) else 0
        self._next = first + TURN
        return everything[first : self._next]


class VmSpecs:
    """The table ``vm_specs``: a row for each configuration of each VM, with its network cards.

    A VM is read when it is new, when its name or processors change, and after a task on it. So this
    section has to follow that of the tasks.
    """

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._specs = StateTimeline("vm_specs")
        self._names = 0
        self._numbers: list[int] = []
        self._known: dict[int, tuple[str, float]] = {}  # name and processors, by number
        self._rows: dict[int, int] = {}  # in the states, by number
        self._by_name: dict[str, int] = {}
        self._stale: dict[int, None] = {}  # an ordered set
        self._creating: list[int] = []  # these get their addresses later
        self._turns = _Turns[int]()

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        for task in patch.tables.get("tasks", {}).values():
            if task["ended"] is not None and task["about"] in self._by_name:
                self._stale[self._by_name[task["about"]]] = None
        if states.names != self._names:
            if not states.host:  # the names came with a sample in which no table was read
                states = await self._vrm.GetStates(vrm_pb2.GetStatesRequest())
            self._learn_names(states, patch)
        self._note_created(states)
        self._stale |= dict.fromkeys(self._turns.due(self._numbers))
        due = list(islice(self._stale, MOST))
        for first in range(0, len(due), BATCH):
            await self._read_vms(due[first : first + BATCH], states.now_s, patch)

    def _learn_names(self, states: vrm_pb2.States, patch: Patch) -> None:
        self._names, self._numbers = states.names, list(states.vm_number)
        now = dict(zip(self._numbers, zip(states.vm, states.vm_cpu_mhz, strict=True), strict=True))
        for number in sorted(self._known.keys() - now.keys()):
            self._specs.end(number, states.now_s, patch)
            self._stale.pop(number, None)
        self._stale |= {number: None for number in now if self._known.get(number) != now[number]}
        self._known = now
        self._rows = {number: row for row, number in enumerate(self._numbers)}
        self._by_name = {name: number for number, (name, _) in now.items()}

    def _note_created(self, states: vrm_pb2.States) -> None:
        waiting, self._creating = self._creating, []
        for number in dict.fromkeys(waiting):
            if number not in self._rows:
                continue
            if states.vm_state[self._rows[number]] == common.VM_STATE_CREATING:
                self._creating.append(number)
            else:
                self._stale[number] = None

    async def _read_vms(self, numbers: Sequence[int], now_s: float, patch: Patch) -> None:
        query = vrm_pb2.ListVmsQuery(vms=[*map(vm_id, numbers)], ports=True, without_use=True)
        answer = await self._vrm.ListVms(query)
        ports = defaultdict[int, list[network_pb2.Port]](list)
        for each in answer.ports:
            ports[each.port.vm_number].append(each.port)
        for vm in answer.vms:
            number = vm_number(vm.id)
            self._specs.put(number, _vm_row(vm, ports[number]), now_s, patch)
            if vm.state == common.VM_STATE_CREATING:
                self._creating.append(number)
        for number in numbers:
            del self._stale[number]


def size_at_restart(vm: vrm_pb2.Vm) -> dict[str, int]:
    """Return the ``vcpus`` and the bytes of ``memory`` that wait for the next restart, if any."""
    change, fields = vm.at_restart, {"vcpus": "vcpus", "memory": "memory_bytes"}
    return {key: getattr(change.spec, it) for key, it in fields.items() if it in change.mask.paths}


def _vm_row(vm: vrm_pb2.Vm, ports: Iterable[network_pb2.Port]) -> dict[str, Any]:
    spec = vm.spec
    cards = [[port.group, port.mac, [*port.addresses], [*port.security_groups]] for port in ports]
    return {
        "name": spec.name,
        "id": vm.id,
        "cluster": spec.cluster,
        "vcpus": spec.vcpus,
        "mhz": round(spec.vcpu_mhz),
        "memory": spec.memory_bytes,
        "priority": word(common.RestartPriority, spec.restart_priority, "RESTART_PRIORITY_")
        if spec.ha
        else "",
        "pinned": spec.pinned_to,
        "cards": cards or [[card.network, card.mac, [], []] for card in spec.vnics],
        **({"at_restart": size_at_restart(vm)} if vm.HasField("at_restart") else {}),
    }


class HostSpecs:
    """The tables ``host_specs``, with a row for each host, and ``host_memory``, with its use."""

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._specs: dict[str, dict[str, Any]] = {}  # in the order of the states
        self._memory = StateTimeline("host_memory")
        self._vms: list[int] = []
        self._changed: list[str] = []
        self._turns = _Turns[str]()

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if states.host and states.host != list(self._specs):  # all are read again
            for name in self._specs.keys() - set(states.host):
                self._memory.put(name, {"name": name, "used": 0}, states.now_s, patch)
            self._specs = {}
        names, vms = list(self._specs), list(states.vms)
        if len(names) != len(vms):  # the names came with a sample in which no table was read
            names, self._specs = [], {}
        changed = []
        if names and vms != self._vms:
            counts = zip(names, vms, self._vms, strict=True)
            changed = [name for name, now, before in counts if now != before]
        # The report with the memory of a VM that has arrived comes a sample later.
        due = dict.fromkeys([*changed, *self._changed, *self._turns.due(names)])
        if names and not due:
            return
        answer = await self._vrm.ListHosts(vrm_pb2.ListHostsQuery(names=list(due)))
        self._vms, self._changed = vms, changed
        for host in answer.hosts:
            self._take(host, states.now_s, patch)

    def _take(self, host: vrm_pb2.Host, now_s: float, patch: Patch) -> None:
        spec, used = host.spec, host.memory_used_bytes
        row = {
            "name": spec.name,
            "sockets": spec.sockets,
            "cores": spec.sockets * spec.cores_per_socket,
            "mhz": round(spec.core_mhz),
            "generation": spec.cpu_generation,
            "memory": spec.memory_bytes,
            "usable": host.memory_bytes,
            "address": host.address,
            "nics": [[nic.name, nic.link_bps] for nic in spec.nics],
        }
        if self._specs.get(spec.name) != row:
            self._specs[spec.name] = patch.tables.setdefault("host_specs", {})[spec.name] = row
        before = self._memory.state(spec.name)
        step = host.memory_bytes * _MEMORY_STEP if used else 0
        if before is None or abs(used - before["used"]) > step:
            self._memory.put(spec.name, {"name": spec.name, "used": used}, now_s, patch)


class Rules:
    """The table ``rules``: a row for each state of each placement rule."""

    def __init__(self, channel: Channel) -> None:
        self._rules = PlacementRulesStub(channel)
        self._pace = Pace(soonest=4, latest=14)
        self._states = StateTimeline("rules")
        self._known: list[tuple[str, str]] = []

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if not self._pace.is_time((states.generation, states.events)):
            return
        answer = await self._rules.ListRules(balancing_pb2.ListRulesRequest())
        rules = {(rule.cluster, rule.name): rule for rule in answer.rules}
        for key in self._known:
            if key not in rules:
                self._states.end(key, states.now_s, patch)
        self._known = list(rules)
        for key, rule in rules.items():
            row = {
                "name": rule.name,
                "cluster": rule.cluster,
                "kind": rule.kind,
                "strength": rule.strength,
                "vms": list(rule.vms),
                "hosts": list(rule.hosts),
                "across": rule.across,
                "enabled": rule.enabled,
                "broken": rule.broken,
            }
            self._states.put(key, row, states.now_s, patch)
        # To find broken rules, the VRM checks all VMs.
        self._pace.slow_down(len(states.vm_state) / 1000 if rules else 1)
