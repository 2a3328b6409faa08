"""Ports of loopback that lead to ports of VMs."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple

from fusion.base.names import suggestion
from fusion.errors import InvalidInput
from fusion.settings.programs import Programs

_FORM = re.compile(r"([0-9]{1,5})=([A-Za-z0-9_.-]+):([0-9]{1,5})", re.ASCII)


class Published(NamedTuple):
    """``port`` of loopback, or 0 for any free one, which leads to ``vm_port`` of ``vm``."""

    port: int
    vm: str
    vm_port: int

    @property
    def target(self) -> str:
        return f"{self.vm}:{self.vm_port}"

    def __str__(self) -> str:
        return f"{self.port}={self.target}"


def parse_published(
    texts: Iterable[str], programs: Programs | None, place: str
) -> tuple[Published, ...]:
    """Return the ports in texts such as ``5432=db-1:5432``. Raises ``InvalidInput``."""
    vms = [] if programs is None else [program.vm for program in programs.vms]
    ports: list[Published] = []
    for text in texts:
        found = _FORM.fullmatch(text)
        if found is None or int(found[1]) > 65535 or not 0 < int(found[3]) <= 65535:
            raise InvalidInput(
                f"{place}: {text[:80]!r} is not in the form PORT=VM:PORT, such as 5432=db-1:5432"
            )
        new = Published(int(found[1]), found[2], int(found[3]))
        if new.vm not in vms:
            hint = suggestion(new.vm, vms, f"VMs with programs: {', '.join(vms) or 'none'}")
            raise InvalidInput(
                f"{place}: VM {new.vm!r} not found among those with a program; {hint}"
            )
        if new.port and any(new.port == other.port for other in ports):
            raise InvalidInput(f"{place}: port {new.port} is specified twice; choose another")
        ports.append(new)
    return tuple(ports)
