"""Names in requests of operators, brought to the form in which the VRM stores them.

People leave out the domain of a host, and keyboards differ in how they encode a letter with an
accent. Each request is completed here, before a service or the log of requests reads it.
"""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Any

from google.protobuf.message import Message

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.request_log.methods import CHANGES, QUESTIONS
from cluster.rpc.errors import details_of, status_of
from cluster.rpc.wrapped_server import Behaviour
from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from fusion.base.host_names import AmbiguousHostError, HostNames, domain_of
from fusion.base.names import WILDCARD
from fusion.base.valid_names import composed

#: Fields by what they name. One without its message has that meaning in all messages.
_HOSTS = "host hosts last_hosts like pinned_to ListHostsQuery.names"
_DATASTORES = "datastore EvacuateDatastoreOrder.to ListDatastoresQuery.names NameMapping.here"
_VMS_AND_PORTS = (
    "vm vms for_vm together victim sources to_port sender destination port nic only "
    "CloneSettings.name ImportOrder.name ListPortsRequest.name ProtectGroupRequest.order "
    "SetPortRequest.name SwitchGuestClusterRequest.to TracePacketRequest.source VmSpec.name"
)

#: Returns the stored form of the names or patterns in a field.
Complete = Callable[[Sequence[str]], Sequence[str]]


class FullNames:
    """Completes the names in requests to the VRM that has ``inventory``."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._hosts_of: object = None  # the datacenter for which ``_hosts`` was made
        self._hosts: HostNames | None = None
        self._datastores = self._parties = HostNames()
        self._by_field: Mapping[str, Complete] = {
            **dict.fromkeys(_HOSTS.split(), self._of_hosts),
            **dict.fromkeys(_DATASTORES.split(), self._of_datastores),
            **dict.fromkeys(_VMS_AND_PORTS.split(), _composed),
            "peers": self._of_parties,
            "about": self._of_anything,
        }

    def wrap(self, method: str, behaviour: Behaviour) -> Behaviour:
        """Return the function that answers ``method``."""
        if method not in CHANGES and method not in QUESTIONS:
            return behaviour

        async def answer(request: Any, context: Any) -> Any:
            return await behaviour(await self._completed(request, context), context)

        async def answers(request: Any, context: Any) -> AsyncIterator[Any]:
            replies = behaviour(await self._completed(request, context), context)
            try:
                async for reply in replies:
                    yield reply
            finally:
                await replies.aclose()

        return answers if inspect.isasyncgenfunction(behaviour) else answer

    async def _completed(self, request: Any, context: Any) -> Any:
        """Return a request, or a stream of requests, with its names completed."""
        if not isinstance(request, Message):
            return (await self._completed(each, context) async for each in request)
        try:
            self._complete(request)
        except AmbiguousHostError as error:
            await context.abort(status_of(error), details_of(error))
        return request

    def _complete(self, message: Message) -> None:
        for field, value in message.ListFields():
            if field.message_type is not None:
                for part in [value] if isinstance(value, Message) else value:
                    if isinstance(part, Message):  # a map yields its keys
                        self._complete(part)
            elif field.type == field.TYPE_STRING:
                self._complete_field(message, field.name, value)

    def _complete_field(self, message: Message, name: str, value: Any) -> None:
        in_message = f"{message.DESCRIPTOR.name}.{name}"
        complete = self._by_field.get(in_message) or self._by_field.get(name)
        if complete is None:
            return
        if not isinstance(value, str):
            value[:] = list(complete(value))
        elif not WILDCARD.search(value):  # one pattern may need several in its place
            setattr(message, name, complete([value])[0])
        else:
            setattr(message, name, composed(value))

    def _of_hosts(self, patterns: Sequence[str]) -> Sequence[str]:
        hosts = self._hosts_with_domains()
        return patterns if hosts is None else hosts.resolve(patterns)

    def _of_datastores(self, names: Sequence[str]) -> Sequence[str]:
        if self._hosts_with_domains() is None:
            return names
        return [self._datastores.full_name(name) for name in names]

    def _of_parties(self, patterns: Sequence[str]) -> Sequence[str]:
        return patterns if self._hosts_with_domains() is None else self._parties.resolve(patterns)

    def _of_anything(self, names: Sequence[str]) -> Sequence[str]:
        """Complete a name that may be that of a VM or a cluster too, which then comes first."""
        inventory, names = self._inventory, _composed(names)
        if any(name in inventory.clusters or inventory.vm_named(name) for name in names):
            return names
        return self._of_datastores(self._of_parties(names))

    def _hosts_with_domains(self) -> HostNames | None:
        """Return the present hosts, or None if no name can be completed."""
        if self._hosts_of is not self._inventory.datacenter:
            names = [host.name for host in self._inventory.present_hosts]
            self._hosts = HostNames(names) if any(map(domain_of, names)) else None
            self._hosts_of = self._inventory.datacenter
            if hosts := self._hosts:
                arrays = self._inventory.datacenter.arrays
                self._datastores = hosts.among(it.name for each in arrays for it in each.datastores)
                others = [*(array.name for array in arrays), VRM, ARBITER, GATEWAY]
                self._parties = hosts.among([*names, *others])
        return self._hosts


def _composed(names: Sequence[str]) -> Sequence[str]:
    return [composed(name) for name in names]
