"""Features that only some systems have, and their refusal on the others."""

from __future__ import annotations

import sys
from enum import Enum
from importlib.util import find_spec
from typing import NamedTuple

from fusion.errors import Refused

_TITLES = {"linux": "Linux", "darwin": "macOS", "win32": "Windows"}


class Support(NamedTuple):
    """Name of a feature in a sentence, and the values of ``sys.platform`` that have it."""

    title: str
    platforms: tuple[str, ...]


class Feature(Enum):
    """All features that some system lacks."""

    REAL_PROGRAMS = Support("real programs", ("linux",))
    NETWORK_NAMESPACES = Support("network namespaces", ("linux",))
    RAY_CLUSTERS = Support("Ray clusters", ("linux",))
    FORKS = Support("copies of a process", ("linux",))
    LIBVIRT = Support("the sockets of libvirt", ("linux", "darwin"))
    FILE_MODES = Support("modes of files", ("linux", "darwin"))
    RELOAD_SIGNAL = Support("signals to reload", ("linux", "darwin"))

    @property
    def is_available(self) -> bool:
        return sys.platform in self.value.platforms

    def require(self, option: str = "") -> None:
        """Raise ``Refused`` on a system without this feature, which ``option`` has asked for."""
        if self.is_available:
            return
        systems = " or ".join(_TITLES[system] for system in self.value.platforms)
        place = "WSL 2" if sys.platform == "win32" else "a VM with Linux"
        problem = f"{self.value.title} need {systems}, and this is {system_title()}"
        if option:
            raise Refused(f"{option}: {problem}; leave it out, or run fusion in {place}")
        raise Refused(f"{problem}; run fusion in {place}")


def system_title() -> str:
    """Return the name of this system, as its users write it."""
    return _TITLES.get(sys.platform, sys.platform)


def has_ray() -> bool:
    """Return whether Ray is installed. It has no wheel for some machines, such as Intel Macs."""
    return find_spec("ray") is not None


def require_ray() -> None:
    """Raise ``Refused`` unless Ray is installed."""
    if not has_ray():
        raise Refused(
            "the live world and Ray clusters need Ray, which is not installed, and has no release "
            "for Intel Macs; use the simulated world on this machine"
        )
