"""The line of every answer that says whose timers it used."""

from __future__ import annotations

from collections.abc import Collection

from fusion.availability.platforms import PLATFORMS
from fusion.spec import Datacenter
from fusion.units import format_duration


def timers_of(datacenter: Datacenter) -> str:
    """Return one sentence, without a full stop, on the platform and the boot times."""
    platform = PLATFORMS.get(datacenter.platform)
    whose = "the emulator's own" if platform is None else f"those of {platform.title}"
    hosts = _span({host.boot_s for host in datacenter.hosts})
    guests = _span({vm.spec.boot_s for vm in datacenter.vms})
    return f"timers are {whose}; hosts are assumed to boot in {hosts}, and guests in {guests}"


def _span(times_s: Collection[float]) -> str:
    ends_s = min(times_s, default=0.0), max(times_s, default=0.0)
    return " to ".join(dict.fromkeys(map(format_duration, ends_s)))
