"""Orders of clients, each of which waits for the manager."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.libvirt.answers.found import Domain, Found, described
from cluster.frontends.libvirt.documents.definitions import wanted
from cluster.frontends.libvirt.machines import TRANSIENT, Host, Machine, MachineOrder, Size, Wanted
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.protocol.flags import CONFIG, LIVE, MAXIMUM, PEER_TO_PEER
from cluster.frontends.libvirt.protocol.xdr import Parameter


def _client_migrates() -> LibvirtError:
    return LibvirtError(
        Code.INVALID_ARGUMENT,
        "only the VRM can move VMs, not the client: use virsh migrate --live --p2p",
    )


def _unsupported(wish: str) -> LibvirtError:
    return LibvirtError(Code.ARGUMENT_UNSUPPORTED, f"this host cannot {wish}")


def _checked(size: int) -> int:
    """Return a size that the manager can read, which decides whether it is possible."""
    if not 0 < size < 1 << 32:
        raise LibvirtError(Code.INVALID_ARGUMENT, f"invalid argument: a size of {size}")
    return size


def _is_for_now(machine: Machine, flags: int) -> bool:
    """Return whether a change is for the running VM. Without flags, it is if that runs."""
    return bool(flags & LIVE) or (machine.active and not flags & CONFIG)


class OrderAnswers:
    def __init__(self, host: Host, found: Found) -> None:
        self._host, self._found = host, found

    async def domain_create(self, domain: Domain) -> None:
        await self._host.order(self._found.known(domain), MachineOrder.START)

    async def domain_create_with_flags(self, domain: Domain, flags: int) -> Domain:
        await self.domain_create(domain)
        return described(self._found.known(domain))

    async def domain_shutdown(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.STOP)

    async def domain_shutdown_flags(self, domain: Domain, flags: int) -> None:
        await self.domain_shutdown(domain)

    async def domain_destroy(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.FORCE_STOP)

    async def domain_destroy_flags(self, domain: Domain, flags: int) -> None:
        await self.domain_destroy(domain)

    async def domain_reboot(self, domain: Domain, flags: int) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.REBOOT)

    async def domain_reset(self, domain: Domain, flags: int) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.FORCE_REBOOT)

    async def domain_suspend(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.PAUSE)

    async def domain_resume(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), MachineOrder.RESUME)

    async def domain_set_autostart(self, domain: Domain, on: int) -> None:
        await self._host.set_autostart(self._found.known(domain), bool(on))

    async def domain_set_vcpus(self, domain: Domain, count: int) -> None:
        await self.domain_set_vcpus_flags(domain, count, 0)

    async def domain_set_vcpus_flags(self, domain: Domain, count: int, flags: int) -> None:
        machine = self._resizable(domain, flags)
        if flags & MAXIMUM and count > (await self._host.at_next_start(machine)).vcpus:
            raise _unsupported(
                "set a vCPU maximum above the current count, and doesn't need one: omit --maximum"
            )
        await self._resize(machine, Size.VCPUS, count, flags)

    async def domain_set_memory(self, domain: Domain, kib: int) -> None:
        await self.domain_set_memory_flags(domain, kib, 0)

    async def domain_set_memory_flags(self, domain: Domain, kib: int, flags: int) -> None:
        await self._resize(self._resizable(domain, flags), Size.MEMORY_KIB, kib, flags)

    async def domain_set_max_memory(self, domain: Domain, kib: int) -> None:
        await self.domain_set_memory_flags(domain, kib, MAXIMUM)

    def _resizable(self, domain: Domain, flags: int) -> Machine:
        machine = self._found.affected(domain, flags)
        if flags & MAXIMUM and _is_for_now(machine, flags):
            raise _unsupported("change a running VM's maximum: use only --config")
        return machine

    async def _resize(self, machine: Machine, size: Size, value: int, flags: int) -> None:
        now = _is_for_now(machine, flags)
        lasting = bool(flags & CONFIG) or not now
        await self._host.resize(machine, size, _checked(value), now=now, lasting=lasting)

    async def domain_define_xml(self, xml: str) -> Domain:
        return described(await self._host.create(await self._wanted(xml.replace(TRANSIENT, ""))))

    async def domain_define_xml_flags(self, xml: str, flags: int) -> Domain:
        return await self.domain_define_xml(xml)

    async def domain_create_xml(self, xml: str, flags: int) -> Domain:
        new = await self._wanted(xml + TRANSIENT)
        known = self._host.machines().get(new.uuid or b"")
        if known is None:
            return described(await self._host.create_running(new))
        paths = [disk.path for disk in known.disks]
        if (new.vcpus, new.memory_kib, new.disks) != (known.vcpus, known.memory_kib, paths):
            raise _unsupported(f"start {known.name} with another definition: define it first")
        return await self.domain_create_with_flags(described(known), flags)

    async def _wanted(self, xml: str) -> Wanted:
        return wanted(xml, await self._host.pools())

    async def domain_undefine(self, domain: Domain) -> None:
        machine = self._found.known(domain)
        if machine.active:  # a host would have nothing left of it but the running guest
            raise LibvirtError(
                Code.OPERATION_INVALID,
                f"cannot undefine {machine.name} while it is running: stop it first",
            )
        await self._host.delete(machine)

    async def domain_undefine_flags(self, domain: Domain, flags: int) -> None:
        await self.domain_undefine(domain)

    async def domain_migrate_begin3_params(
        self, domain: Domain, values: Sequence[Parameter], flags: int
    ) -> None:
        """Refuse a migration that the client itself would manage."""
        raise _client_migrates()

    async def domain_migrate_perform3_params(
        self,
        domain: Domain,
        destination: str | None,
        values: Sequence[Parameter],
        cookie: bytes,
        flags: int,
    ) -> bytes:
        if not (destination and flags & PEER_TO_PEER):
            raise _client_migrates()
        if not flags & LIVE:
            raise _unsupported("pause a VM for its whole migration: add --live")
        if values:
            raise _unsupported(f"migrate with the parameter {values[0].name!r}")
        await self._host.migrate(self._found.running(domain), destination)
        return b""
