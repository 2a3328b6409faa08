"""Answers about VMs: lists, look-ups, states and sizes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Sequence

from cluster.frontends.libvirt.answers.found import Domain, Found, described
from cluster.frontends.libvirt.answers.lists import listed, passes
from cluster.frontends.libvirt.answers.node import cpu_map
from cluster.frontends.libvirt.documents import domain as documents
from cluster.frontends.libvirt.documents.notes import note
from cluster.frontends.libvirt.machines import Host, Machine, State
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.protocol.flags import CONFIG, INACTIVE, LIVE, SECURE
from cluster.frontends.libvirt.protocol.xdr import Parameter
from cluster.frontends.libvirt.topology import cpu_count
from fusion.base.valid_names import composed

#: An answer for which the manager is asked first.
type Later[T] = Callable[[], Awaitable[T]]

#: Bits of flags that select by one property each. Without any of them, all VMs are selected.
_GROUPS = (0x3, 0xC, 0xF0, 0x300, 0xC00, 0x3000, 0xC000)


def _properties(machine: Machine) -> int:
    """Return the bits that select ``machine``."""
    state = {State.RUNNING: 0x10, State.PAUSED: 0x20, State.OFF: 0x40}.get(machine.state, 0x80)
    no_snapshots, no_checkpoints = 0x2000, 0x8000
    return (
        (0x1 if machine.active else 0x2)
        | (0x8 if machine.transient else 0x4)
        | state
        | (0x100 if machine.saved else 0x200)
        | (0x400 if machine.autostart else 0x800)
        | no_snapshots
        | no_checkpoints
    )


def selected(machines: Collection[Machine], flags: int) -> Collection[Machine]:
    if not flags:
        return machines
    return [each for each in machines if passes(_properties(each), flags, _GROUPS)]


class DomainAnswers:
    def __init__(self, host: Host, found: Found) -> None:
        self._host, self._found = host, found

    def connect_list_all_domains(self, wanted: int, flags: int) -> tuple[Sequence[Domain], int]:
        chosen = [described(each) for each in selected(self._found.all(), flags)]
        return listed(chosen, wanted)

    def connect_num_of_domains(self) -> int:
        return sum(each.active for each in self._found.all())

    def connect_list_domains(self, most: int) -> list[int]:
        return [each.id for each in self._found.all() if each.active][: max(most, 0)]

    def connect_num_of_defined_domains(self) -> int:
        return sum(not each.active for each in self._found.all())

    def connect_list_defined_domains(self, most: int) -> list[str]:
        return [each.name for each in self._found.all() if not each.active][: max(most, 0)]

    def domain_lookup_by_name(self, name: str) -> Domain:
        wanted = composed(name)
        return described(self._found.first(lambda machine: machine.name == wanted, repr(name)))

    def domain_lookup_by_id(self, id: int) -> Domain:
        return described(
            self._found.first(lambda machine: machine.id == id and machine.active, f"with id {id}")
        )

    def domain_lookup_by_uuid(self, uuid: bytes) -> Domain:
        return described(self._found.by_uuid(uuid))

    def domain_get_state(self, domain: Domain, flags: int) -> tuple[int, int]:
        machine = self._found.known(domain)
        return machine.state, machine.reason

    def domain_get_info(self, domain: Domain) -> tuple[int, int, int, int, int]:
        machine = self._found.known(domain)
        sizes = machine.memory_kib, machine.current_kib, machine.vcpus
        return machine.state, *sizes, machine.cpu_ns

    def domain_get_xml_desc(self, domain: Domain, flags: int) -> str | Later[str]:
        live, secure = not flags & INACTIVE, bool(flags & SECURE)
        machine = self._found.known(domain)
        return self._of(machine, lambda it: documents.domain(it, live, secure=secure), now=live)

    def _of[T](
        self, machine: Machine, answer: Callable[[Machine], T], *, now: bool
    ) -> T | Later[T]:
        """Return an answer about a VM as it is ``now``, or else as it will start next."""
        if now or not machine.active:
            return answer(machine)

        async def later() -> T:
            return answer(await self._host.at_next_start(machine))

        return later

    def domain_get_os_type(self, domain: Domain) -> str:
        return "hvm"

    def domain_is_active(self, domain: Domain) -> int:
        return int(self._found.known(domain).active)

    def domain_is_persistent(self, domain: Domain) -> int:
        return int(not self._found.known(domain).transient)

    def domain_is_updated(self, domain: Domain) -> int:
        self._found.known(domain)
        return 0

    def domain_get_autostart(self, domain: Domain) -> int:
        return int(self._found.known(domain).autostart)

    def domain_has_managed_save_image(self, domain: Domain, flags: int) -> int:
        return int(self._found.known(domain).saved)

    def domain_get_messages(self, domain: Domain, flags: int) -> list[str]:
        return []

    def domain_get_security_label(self, domain: Domain) -> tuple[str, int]:
        return "", 0

    def domain_get_max_memory(self, domain: Domain) -> int:
        return self._found.known(domain).memory_kib

    def domain_get_max_vcpus(self, domain: Domain) -> int:
        return self._found.known(domain).vcpus

    def domain_get_vcpus_flags(self, domain: Domain, flags: int) -> int | Later[int]:
        return self._of(self._affected(domain, flags), lambda it: it.vcpus, now=not flags & CONFIG)

    def _affected(self, domain: Domain, flags: int) -> Machine:
        if flags & LIVE and flags & CONFIG:
            raise LibvirtError(
                Code.INVALID_ARGUMENT,
                "request either the live or the persistent configuration, not both",
            )
        return self._found.affected(domain, flags)

    def domain_get_vcpus(
        self, domain: Domain, most: int, map_bytes: int
    ) -> tuple[list[tuple[int, int, int, int]], bytes]:
        machine, cpus = self._found.running(domain), cpu_count(self._host)
        count = max(0, min(machine.vcpus, most))
        time_ns = machine.cpu_ns // machine.vcpus
        vcpus = [(index, 1, time_ns, index % cpus) for index in range(count)]
        return vcpus, self._anywhere(map_bytes) * count

    def domain_get_vcpu_pin_info(
        self, domain: Domain, maps: int, map_bytes: int, flags: int
    ) -> tuple[bytes, int] | Later[tuple[bytes, int]]:
        def pins(machine: Machine) -> tuple[bytes, int]:
            count = max(0, min(machine.vcpus, maps))
            return self._anywhere(map_bytes) * count, count

        return self._of(self._affected(domain, flags), pins, now=not flags & CONFIG)

    def _anywhere(self, size: int) -> bytes:
        """Return ``size`` bytes of the map of a vCPU that any processor may run."""
        cpus = cpu_count(self._host)
        if not 0 <= size <= 4096:
            raise LibvirtError(Code.INVALID_ARGUMENT, f"invalid argument: maplen {size}")
        return cpu_map(cpus, size)[:size]

    def domain_get_job_info(self, domain: Domain) -> tuple[int, ...]:
        self._found.known(domain)
        return (0,) * 12

    def domain_get_job_stats(self, domain: Domain, flags: int) -> tuple[int, list[Parameter]]:
        self._found.known(domain)
        return 0, []

    def domain_get_disk_errors(
        self, domain: Domain, most: int, flags: int
    ) -> tuple[list[object], int]:
        self._found.running(domain)
        return [], 0

    def domain_list_all_snapshots(
        self, domain: Domain, wanted: int, flags: int
    ) -> tuple[list[object], int]:
        self._found.known(domain)
        return [], 0

    domain_list_all_checkpoints = domain_list_all_snapshots

    def domain_get_metadata(self, domain: Domain, type: int, uri: str | None, flags: int) -> str:
        found = note(self._affected(domain, flags).definition, type, uri)
        if not found:
            raise LibvirtError(
                Code.NO_METADATA, "metadata not found: Requested metadata element is not present"
            )
        return found
