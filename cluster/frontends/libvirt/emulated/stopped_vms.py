"""VMs that are on no host, as the VRM has them."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.frontends.identities import Urns
from cluster.frontends.libvirt.emulated.descriptions import stopped_machine
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.machines import Machine
from cluster.rpc.v1.vrm_pb2 import ListVmsQuery
from fusion.vms.states import vm_number


class StoppedVms:
    """Asks for those that were last on certain hosts. Unchanged ones are not sent again."""

    def __init__(self, manager: Manager, hosts: Sequence[str], urns: Urns) -> None:
        self._manager = manager
        self._hosts = hosts
        self._urns = urns
        self._revision = ""
        self._vms: dict[int, tuple[str, Machine]] = {}  # with their last hosts
        self._asking = asyncio.Lock()

    async def by_host(self) -> Mapping[str, Mapping[int, Machine]]:
        """Return the stopped VMs by last host and number; the answer is newer than all before.

        Raises as ``Manager`` does.
        """
        async with self._asking:
            await self._ask()
        found: dict[str, dict[int, Machine]] = defaultdict(dict)
        for number, (last_host, machine) in self._vms.items():
            found[last_host][number] = replace(machine)  # it changes when the VM starts
        return found

    async def _ask(self) -> None:
        query = ListVmsQuery(
            last_hosts=self._hosts,
            ports=True,
            without_use=True,
            definitions=True,
            revision=self._revision,
        )
        answer = await self._manager.ask(lambda vrm: vrm.vms.ListVms, query)
        if answer.revision != self._revision or not answer.revision:
            self._revision = answer.revision
            ports = defaultdict(list)
            for status in answer.ports:
                ports[status.port.vm_number].append(status.port)
            known = dict(self._vms)
            for vm in answer.vms:
                number = vm_number(vm.id)
                machine = stopped_machine(number, vm, ports[number], self._urns)
                known[number] = vm.last_host, machine
            numbers = answer.vm_number or [vm_number(vm.id) for vm in answer.vms]
            self._vms = {number: known[number] for number in numbers}
