"""Orders of clients, each of which waits for the manager."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.libvirt.answers.found import Domain, Found, described
from cluster.frontends.libvirt.documents.definitions import wanted
from cluster.frontends.libvirt.machines import Host, Machine, Order, Wanted, WantedCard
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.protocol.xdr import Parameter

#: Flags of a start that the manager does not know.
_UNKNOWN_STARTS = {1: "paused", 2: "for as long as you stay", 8: "without its stored memory"}


def _check_start(flags: int) -> None:
    for flag, how in _UNKNOWN_STARTS.items():
        if flags & flag:
            raise LibvirtError(
                Code.ARGUMENT_UNSUPPORTED, f"this host cannot start a VM {how} (flag {flag:#x})"
            )


def _client_migrates() -> LibvirtError:
    return LibvirtError(
        Code.INVALID_ARGUMENT, "the VRM moves VMs, not the client: use virsh migrate --live --p2p"
    )


def _checked(size: int) -> int:
    """Return a size that the manager can read, which decides whether it is possible."""
    if not 0 < size < 1 << 32:
        raise LibvirtError(Code.INVALID_ARGUMENT, f"invalid argument: a size of {size}")
    return size


def as_wanted(machine: Machine) -> Wanted:
    """Return the definition that ``machine`` fulfils now."""
    return Wanted(
        machine.name,
        machine.uuid,
        machine.vcpus,
        machine.memory_kib,
        disks=[disk.path for disk in machine.disks],
        cards=[WantedCard(card.network, card.mac) for card in machine.cards],
        on_crash=machine.on_crash,
        definition=machine.definition,
    )


class OrderAnswers:
    def __init__(self, host: Host, found: Found) -> None:
        self._host, self._found = host, found

    async def domain_create(self, domain: Domain) -> None:
        await self._host.order(self._found.known(domain), Order.START)

    async def domain_create_with_flags(self, domain: Domain, flags: int) -> Domain:
        _check_start(flags)
        await self.domain_create(domain)
        return described(self._found.known(domain))

    async def domain_shutdown(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), Order.STOP)

    async def domain_shutdown_flags(self, domain: Domain, flags: int) -> None:
        await self.domain_shutdown(domain)

    async def domain_destroy(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), Order.FORCE_STOP)

    async def domain_destroy_flags(self, domain: Domain, flags: int) -> None:
        await self.domain_destroy(domain)

    async def domain_reboot(self, domain: Domain, flags: int) -> None:
        await self._host.order(self._found.running(domain), Order.REBOOT)

    async def domain_reset(self, domain: Domain, flags: int) -> None:
        await self._host.order(self._found.running(domain), Order.FORCE_REBOOT)

    async def domain_suspend(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), Order.PAUSE)

    async def domain_resume(self, domain: Domain) -> None:
        await self._host.order(self._found.running(domain), Order.RESUME)

    async def domain_set_autostart(self, domain: Domain, on: int) -> None:
        await self._host.set_autostart(self._found.known(domain), bool(on))

    async def domain_set_vcpus(self, domain: Domain, count: int) -> None:
        wanted_now = as_wanted(self._found.known(domain))
        await self._host.create(wanted_now._replace(vcpus=_checked(count)))

    async def domain_set_vcpus_flags(self, domain: Domain, count: int, flags: int) -> None:
        await self.domain_set_vcpus(domain, count)

    async def domain_set_memory(self, domain: Domain, kib: int) -> None:
        wanted_now = as_wanted(self._found.known(domain))
        await self._host.create(wanted_now._replace(memory_kib=_checked(kib)))

    async def domain_set_memory_flags(self, domain: Domain, kib: int, flags: int) -> None:
        await self.domain_set_memory(domain, kib)

    async def domain_set_max_memory(self, domain: Domain, kib: int) -> None:
        await self.domain_set_memory(domain, kib)

    async def domain_define_xml(self, xml: str) -> Domain:
        return described(await self._host.create(wanted(xml, await self._host.pools())))

    async def domain_define_xml_flags(self, xml: str, flags: int) -> Domain:
        return await self.domain_define_xml(xml)

    async def domain_create_xml(self, xml: str, flags: int) -> Domain:
        _check_start(flags)
        machine = await self._host.create(wanted(xml, await self._host.pools()))
        await self._host.order(machine, Order.START)
        return described(self._found.by_uuid(machine.uuid))

    async def domain_undefine(self, domain: Domain) -> None:
        machine = self._found.known(domain)
        if machine.active:  # a host would have nothing left of it but the running guest
            raise LibvirtError(
                Code.OPERATION_INVALID,
                f"cannot undefine {machine.name} while it runs: stop it first",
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
        if not destination:
            raise _client_migrates()
        await self._host.migrate(self._found.running(domain), destination)
        return b""
