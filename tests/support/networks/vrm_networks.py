"""The distributed switch at a VRM without hosts, which can be restarted."""

from __future__ import annotations

from collections.abc import Coroutine
from dataclasses import replace
from typing import Any

from cluster.roles.vrm.annotations.store import AnnotationStore
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import Networks, build
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1 import network_pb2 as pb
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.networks.switching.config import HostSwitch, NetworkConfig, Uplink
from fusion.networks.switching.ports import Port
from fusion.spec import Datacenter
from fusion.vms.states import VmState
from tests.support.worlds.stopped_clock import StoppedClock


def _raise(error: BaseException) -> None:
    raise error


def _result(answer: Coroutine[Any, Any, Any]) -> Any:
    """Return the result of ``answer``, which waits for nothing, without an event loop."""
    try:
        answer.send(None)
    except StopIteration as ended:
        return ended.value
    raise AssertionError("it waits for something")


class Refusal(Exception):
    """Answer to a request that was refused."""


class _Context:
    async def abort(self, code: object, details: str, _metadata: object) -> None:
        raise Refusal(details)


class VrmNetworks:
    """Networks of ``facts``. Its VMs are off until the test starts them."""

    def __init__(self, facts: Datacenter) -> None:
        self.facts = facts
        self._disk = MemoryDisk()
        self._open()
        inventory = self.core.inventory
        inventory.catalog.created(
            inventory.catalog.create([(planned.spec, "") for planned in facts.vms])
        )

    def _open(self) -> None:
        self._store = VrmStore.open(SimulatedStores(self._disk), _raise)
        clock: Any = StoppedClock()
        self.core = Core.open(self.facts, self._store, clock, _raise)  # type: ignore[arg-type]
        self.annotations = AnnotationStore(self._store)
        self.networks: Networks = build(self.core, self.facts, self.annotations)

    def restart(self) -> None:
        """Start the VRM again, with what is in its store."""
        self._store.close()
        self._open()

    def ask(self, method: str, **fields: Any) -> Any:
        """Return the answer to a request. Raises ``Refusal``."""
        request = getattr(pb, f"{method}Request")(**fields)
        return _result(getattr(self.networks.service, method)(request, _Context()))

    def vm(self, name: str) -> Vm:
        return self.core.inventory.vm(name)

    def start(self, name: str) -> pb.VmPorts:
        """Start a VM on the first host; return the ports that the host gets."""
        vm, inventory = self.vm(name), self.core.inventory
        inventory.assignments.assign(vm, inventory.hosts[0])
        inventory.vm_states.set_state(vm, VmState.STARTING)
        assert self.networks.switch is not None
        ports = self.networks.switch.ports.message(vm)
        inventory.vm_states.set_state(vm, VmState.RUNNING)
        return ports

    def stop(self, name: str) -> None:
        self.core.inventory.vm_states.set_state(self.vm(name), VmState.STOPPED)

    @property
    def config(self) -> NetworkConfig:
        assert self.networks.switch is not None
        return self.networks.switch.configuration.config

    def ports(self) -> dict[str, Port]:
        """Return all ports by name."""
        assert self.networks.switch is not None
        return {port.name: port for _, port in self.networks.switch.ports.all()}

    def changes(self, revision: int) -> pb.NetworkChanges:
        """Return the answer to a host that has a revision, and no VMs."""
        request = pb.ReadChangesRequest(revision=revision)
        found: pb.NetworkChanges = _result(self.networks.updates.ReadChanges(request, _Context()))
        return found


def with_cards(facts: Datacenter) -> Datacenter:
    """Return ``facts`` with two network cards on each host."""
    assert facts.network is not None
    cards = (Uplink("eth0", "core"), Uplink("eth1", "core"))
    hosts = tuple(HostSwitch(host.name, "", cards) for host in facts.hosts)
    wiring = replace(facts.network.wiring, cards=hosts)
    return replace(facts, network=replace(facts.network, wiring=wiring))
