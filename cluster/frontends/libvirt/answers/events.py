"""Callbacks that a client has registered, and the messages that they bring."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from typing import NamedTuple

from cluster.frontends.libvirt.answers.found import Domain, described
from cluster.frontends.libvirt.machines import Event, Host, MachineEvent
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError

#: Sends the event with this name and these values.
SendEvent = Callable[..., None]

_LIFECYCLE, _REBOOT = 0, 1
_NEVER = -1  # an event that this host does not have
_KNOWN_EVENTS = range(27)

#: Callbacks of one client, each of which gets every event. virt-manager has about 30.
_MOST_CALLBACKS = 1000


class _Callback(NamedTuple):
    event: int
    uuid: bytes | None  # of the only VM that it is for


class EventAnswers:
    def __init__(self, host: Host, send_event: SendEvent) -> None:
        self._send_event = send_event
        self._callbacks: dict[int, _Callback] = {}
        self._numbers = itertools.count(1)
        self.stop_listening = host.listen(self._send)

    def _send(self, change: MachineEvent) -> None:
        domain = described(change.machine)
        for number, callback in self._callbacks.items():
            if callback.uuid not in (None, change.machine.uuid):
                continue
            if change.event is Event.REBOOTED:
                if callback.event == _REBOOT:
                    self._send_event("DomainEventCallbackReboot", number, domain)
            elif callback.event == _LIFECYCLE:
                self._send_event(
                    "DomainEventCallbackLifecycle", number, domain, change.event, change.detail
                )

    def connect_domain_event_callback_register_any(self, event: int, domain: Domain | None) -> int:
        if event not in _KNOWN_EVENTS:
            raise LibvirtError(Code.INVALID_ARGUMENT, f"unsupported event ID {event}")
        return self._register(event, domain[1] if domain else None)

    def connect_domain_event_callback_deregister_any(self, callback: int) -> None:
        self._callbacks.pop(callback, None)

    def connect_network_event_register_any(self, event: int, about: object) -> int:
        return self._register(_NEVER, None)

    connect_storage_pool_event_register_any = connect_network_event_register_any
    connect_node_device_event_register_any = connect_network_event_register_any
    connect_secret_event_register_any = connect_network_event_register_any
    connect_network_event_deregister_any = connect_domain_event_callback_deregister_any
    connect_storage_pool_event_deregister_any = connect_domain_event_callback_deregister_any
    connect_node_device_event_deregister_any = connect_domain_event_callback_deregister_any
    connect_secret_event_deregister_any = connect_domain_event_callback_deregister_any

    def _register(self, event: int, uuid: bytes | None) -> int:
        if len(self._callbacks) >= _MOST_CALLBACKS:
            raise LibvirtError(
                Code.OPERATION_INVALID, f"a client can have at most {_MOST_CALLBACKS} callbacks"
            )
        number = next(self._numbers)
        self._callbacks[number] = _Callback(event, uuid)
        return number
