"""All answers for one client. The name of a method is that of its procedure.

Plain methods read what the host knows. Coroutines are orders to the manager, and so is a coroutine
function that a plain method returns.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

from cluster.frontends.libvirt.answers.absent import AbsentAnswers
from cluster.frontends.libvirt.answers.connection import ConnectionAnswers
from cluster.frontends.libvirt.answers.domains import DomainAnswers
from cluster.frontends.libvirt.answers.events import EventAnswers, SendEvent
from cluster.frontends.libvirt.answers.found import Found
from cluster.frontends.libvirt.answers.measurements import MeasurementAnswers
from cluster.frontends.libvirt.answers.networks import NetworkAnswers
from cluster.frontends.libvirt.answers.node import NodeAnswers
from cluster.frontends.libvirt.answers.orders import OrderAnswers
from cluster.frontends.libvirt.answers.storage import StorageAnswers
from cluster.frontends.libvirt.machines import Host
from cluster.frontends.libvirt.protocol.procedures import PROCEDURES

_WORDS = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")
_PARTS = (
    ConnectionAnswers,
    NodeAnswers,
    DomainAnswers,
    MeasurementAnswers,
    OrderAnswers,
    EventAnswers,
    NetworkAnswers,
    StorageAnswers,
    AbsentAnswers,
)


def method_name(procedure: str) -> str:
    """``DomainGetXMLDesc`` is answered by ``domain_get_xml_desc``."""
    return _WORDS.sub("_", procedure).lower()


#: Class and name of the method that answer each procedure, by its number.
_METHODS = {
    number: (part, name)
    for number, name in ((each.number, method_name(each.name)) for each in PROCEDURES.values())
    for part in _PARTS
    if hasattr(part, name)
}


class Answers:
    def __init__(self, host: Host, send_event: SendEvent, read_only: bool) -> None:
        found = Found(host)
        self.connection = ConnectionAnswers(read_only)
        self._events = EventAnswers(host, send_event)
        self._parts = {
            type(part): part
            for part in (
                self.connection,
                self._events,
                NodeAnswers(host, found),
                DomainAnswers(host, found),
                MeasurementAnswers(host, found),
                OrderAnswers(host, found),
                NetworkAnswers(host),
                StorageAnswers(host),
                AbsentAnswers(),
            )
        }

    def method(self, number: int) -> Callable[..., Any]:
        """Return the method that answers the procedure with this number in the table."""
        part, name = _METHODS[number]
        return getattr(self._parts[part], name)  # type: ignore[no-any-return]

    def close(self) -> None:
        self.connection.closed = True
        self._events.stop_listening()
