"""Timers and used memory of a guest that states none.

The loader applies them to the VMs of a file, and the VRM to VMs that operators create. A datacenter
stores them, so a saved state keeps the values that it was launched with.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from fusion.settings.guest_memory import GuestMemory
from fusion.settings.platforms import (
    MEMORY_USED_KEY,
    default_of,
    default_s,
    default_takeover_s,
    defaults_of,
)
from fusion.units import parse_duration, parse_share

#: Profile of guests that name none.
DEFAULT_PROFILE = "idle-linux"

#: Fields that ``GuestDefaults`` shares with the specification of a VM.
TIMERS = ("boot_s", "shutdown_s", "disk_timeout_s")


@dataclass(frozen=True, slots=True)
class GuestDefaults:
    """Values of one platform. The defaults of the fields are the demo timers."""

    boot_s: float = 10.0
    shutdown_s: float = 5.0
    disk_timeout_s: float = 0.0  # 0: never
    used_share: float = 0.0  # of the memory; 0: as much as its profile has
    takeover_s: float = 0.0  # until users turn to an equal VM, in a service that a survey infers

    def with_use(self, memory: GuestMemory, size_bytes: int, *, has_profile: bool) -> GuestMemory:
        """Return ``memory`` with its used part, which a guest that ``has_profile`` has stated."""
        if memory.has_memory_used or not (self.used_share and size_bytes):
            return memory
        if has_profile:
            return replace(memory, has_memory_used=True)
        return memory.using(round(self.used_share * size_bytes), size_bytes)


DEMO_GUEST = GuestDefaults()


def guest_defaults(platform: str, *, container: bool = False) -> GuestDefaults:
    """Return the values that the table of ``platform`` has."""
    if container and (own := defaults_of(platform, container=True)):
        boot_s, shutdown_s = (parse_duration(own[it].value) for it in ("vms.boot", "vms.shutdown"))
        return replace(guest_defaults(platform), boot_s=boot_s, shutdown_s=shutdown_s)
    disk_timeout = default_of(platform, "vms.disk_timeout", "never")
    return GuestDefaults(
        boot_s=default_s(platform, "vms.boot", DEMO_GUEST.boot_s),
        shutdown_s=default_s(platform, "vms.shutdown", DEMO_GUEST.shutdown_s),
        disk_timeout_s=0.0 if disk_timeout == "never" else parse_duration(disk_timeout),
        used_share=parse_share(default_of(platform, MEMORY_USED_KEY, "0%")),
        takeover_s=default_takeover_s(platform, "any"),
    )
