"""Features that only some systems have, and their refusal on the others."""

from __future__ import annotations

import sys
import tempfile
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
    FORKS = Support("process forks", ("linux",))
    LIBVIRT = Support("libvirt sockets", ("linux", "darwin"))
    FILE_MODES = Support("file modes", ("linux", "darwin"))
    RELOAD_SIGNAL = Support("reload signals", ("linux", "darwin"))

    @property
    def is_available(self) -> bool:
        return sys.platform in self.value.platforms

    def require(self, option: str = "") -> None:
        """Raise ``Refused`` on a system without this feature, which ``option`` has asked for."""
        if self.is_available:
            return
        systems = " or ".join(_TITLES[system] for system in self.value.platforms)
        place = "WSL 2" if sys.platform == "win32" else "a Linux VM"
        problem = f"{self.value.title} need {systems}, but this is {system_title()}"
        if option:
            raise Refused(f"{option}: {problem}; remove it, or run fusion in {place}")
        raise Refused(f"{problem}; run fusion in {place}")


def system_title() -> str:
    """Return the name of this system, as its users write it."""
    return _TITLES.get(sys.platform, sys.platform)


def obstacle_to_ray() -> str:
    """Return why Ray cannot run here, as the beginning of a sentence; empty if it can."""
    found = find_spec("ray")
    if found is None:
        return "Ray is not installed" + (
            " (it isn't available for Intel Macs)" if sys.platform == "darwin" else ""
        )
    if sys.platform == "win32":
        for path in (sys.executable, found.origin or "", tempfile.gettempdir()):
            if not path_for_ray(path).isascii():
                return f"Ray for Windows can't use {path} because it contains non-ASCII characters"
    return ""


def require_ray() -> None:
    """Raise ``Refused`` unless Ray can run here."""
    if obstacle := obstacle_to_ray():
        raise Refused(f"{obstacle}, and the live world needs Ray; use --world simulated")


def path_for_ray(path: str) -> str:
    """Return a name of ``path`` that Ray can use, if there is one.

    On Windows, its programs fail at characters outside ASCII, as in the name of a user. Most drives
    have a second, short name without them for each file.
    """
    if sys.platform == "win32" and not path.isascii():
        from cluster.system import windows

        return windows.short_path(path)
    return path
