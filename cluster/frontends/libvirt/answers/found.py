"""VMs of a host that the calls of clients name."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from cluster.frontends.libvirt.machines import Host, Machine
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.protocol.flags import CONFIG, LIVE
from cluster.frontends.libvirt.uuids import uuid_text

#: Name, UUID and id of a VM, as messages have them.
Domain = tuple[str, bytes, int]


def described(machine: Machine) -> Domain:
    return machine.name, machine.uuid, machine.id


class Found:
    """Looks for VMs on one host. It raises ``LibvirtError`` for those that are not there."""

    def __init__(self, host: Host) -> None:
        self._host = host

    def all(self) -> Collection[Machine]:
        return self._host.machines().values()

    def present(self, domains: Iterable[Domain]) -> Collection[Machine]:
        """Return the ``domains`` that are still here: VMs migrate while a client asks."""
        machines = self._host.machines()
        wanted = dict.fromkeys(uuid for _, uuid, _ in domains)
        return [machines[uuid] for uuid in wanted if uuid in machines]

    def known(self, domain: Domain) -> Machine:
        return self.by_uuid(domain[1], f" ({domain[0]})")

    def running(self, domain: Domain) -> Machine:
        machine = self.known(domain)
        if not machine.active:
            raise LibvirtError(
                Code.OPERATION_INVALID, "Requested operation is not valid: domain is not running"
            )
        return machine

    def affected(self, domain: Domain, flags: int) -> Machine:
        """Return a VM that has the states for which ``flags`` ask."""
        machine = self.running(domain) if flags & LIVE else self.known(domain)
        if flags & CONFIG and machine.transient:
            raise LibvirtError(
                Code.OPERATION_INVALID,
                f"{machine.name} is transient, so it has no persistent configuration",
            )
        return machine

    def by_uuid(self, uuid: bytes, name: str = "") -> Machine:
        machine = self._host.machines().get(uuid)
        if machine is None:
            raise self._missing(f"{uuid_text(uuid)}{name}")
        return machine

    def first(self, fits: Callable[[Machine], bool], wanted: str) -> Machine:
        for machine in self.all():
            if fits(machine):
                return machine
        raise self._missing(wanted)

    def _missing(self, wanted: str) -> LibvirtError:
        return LibvirtError(
            Code.NO_DOMAIN, f"Domain not found: no domain {wanted} on {self._host.name}"
        )
