"""Options of ``vm create`` and ``vm set`` for vCPUs, memory and automatic scaling."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.values import size
from cluster.cli.terminal.options import scale_bounds
from cluster.rpc.v1 import common_pb2 as common
from fusion.errors import InvalidInput
from fusion.units import parse_share
from fusion.vms.properties import word_of

#: Limit of the protocol.
MAX_VCPUS = 4096

NewVcpus = Annotated[
    int | None, typer.Option(min=1, max=MAX_VCPUS, metavar="N", help="Number of vCPUs.")
]
NewMemory = Annotated[str | None, typer.Option(metavar="SIZE", help="Memory size.")]
GuestName = Annotated[
    str | None,
    typer.Option(
        "--guest",
        metavar="SYSTEM",
        help="linux, windows or other: the guest determines what can change while it runs.",
    ),
]
AutoScale = Annotated[
    str | None,
    typer.Option(
        metavar="BOUNDS",
        help="Numbers of vCPUs between which they follow the load, such as 2..8; or none.",
    ),
]
AtRestart = Annotated[
    bool, typer.Option("--at-restart", help="Change vCPUs and memory at the next restart only.")
]


MemoryReservation = Annotated[
    str | None,
    typer.Option(
        metavar="SIZE",
        help="Memory that its host never takes from it, such as 3GiB or 100%; 0 for none. At least "
        "70 % of its memory is reserved.",
    ),
]


def reserved_bytes(text: str, memory_bytes: int) -> int:
    """Return the reservation in ``text``, which may be a share of the VM's memory.

    Raises ``InvalidInput``.
    """
    option = "--memory-reservation"
    if "%" not in text:
        return size(text, option)
    try:
        return round(parse_share(text) * memory_bytes)
    except InvalidInput as problem:
        raise InvalidInput(f"{option}: {problem}") from None


def set_size(
    values: common.VmSpec,
    *,
    vcpus: int | None,
    memory: str | None,
    guest: str | None,
    auto_scale: str | None,
) -> list[str]:
    """Set the given options in ``values``, and return their fields. Raises ``InvalidInput``."""
    fields = []
    if vcpus is not None:
        values.vcpus = vcpus
        fields.append("vcpus")
    if memory is not None:
        values.memory_bytes = size(memory, "--memory")
        fields.append("memory_bytes")
    if guest is not None:
        values.guest_system = word_of("guest_system", guest, "--guest")
        fields.append("guest_system")
    if auto_scale is not None:
        bounds = scale_bounds(auto_scale, "--auto-scale")
        if bounds is not None:
            values.auto_scale.least, values.auto_scale.most = bounds.least, bounds.most
        fields.append("auto_scale")
    return fields
