"""Specifications of programs and probes. Their words are explained in ``fusion.programs.words``."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from fusion.settings.services import ServiceSpec

#: Each has a link and two helper processes, and all share the kernel's table of neighbours.
MOST_VMS = 250


class Restart(StrEnum):
    """Response to a program that ends by itself."""

    ALWAYS = "always"
    ON_FAILURE = "on-failure"
    NEVER = "never"

    def follows(self, exit_code: int) -> bool:
        """Return whether a program starts again after ``exit_code``."""
        return self is Restart.ALWAYS or (self is Restart.ON_FAILURE and exit_code != 0)


@dataclass(frozen=True, slots=True)
class Contact:
    """One attempt to reach a program, by exactly one of three ways.

    It succeeds if the command ``run`` exits with 0, the connection to ``tcp`` (``host:port``)
    opens, or the request for the URL ``http`` gets a status below 400.
    """

    run: tuple[str, ...] = ()
    tcp: str = ""
    http: str = ""


@dataclass(frozen=True, slots=True)
class ProgramSpec:
    """Program of the VM called ``vm``.

    ``ready`` is tried inside the VM. ``files`` are paths within ``DATA`` with their texts, which
    are written before a start if they are missing.
    """

    vm: str
    run: tuple[str, ...]
    ready: Contact | None = None  # None: it serves once it has started
    restart: Restart = Restart.ON_FAILURE
    restart_delay_s: float = 1.0
    stop_timeout_s: float = 5.0  # from SIGTERM to SIGKILL
    environment: tuple[tuple[str, str], ...] = ()
    files: tuple[tuple[str, str], ...] = ()
    root: bool = False  # whether it may configure the network of its VM
    intercept_syncs: bool = True  # whether its syncs wait for the emulated storage
    folder: str = ""  # of the base that names the program, if it is not that of ``Programs``


@dataclass(frozen=True, slots=True)
class RunningProgram:
    """Program of the VM with ``number``, as its supervisor reports it."""

    vm: str
    number: int
    intercept_syncs: bool  # its setting
    kernel_holds_syncs: bool


@dataclass(frozen=True, slots=True)
class ProbeSpec:
    """Contact from among the clients, at an interval."""

    name: str
    contact: Contact
    every_s: float = 1.0
    timeout_s: float = 1.0


@dataclass(frozen=True, slots=True)
class CheckSpec:
    """Command among the clients, at the end of an experiment whose file is in ``folder``."""

    name: str
    run: tuple[str, ...]
    folder: str
    timeout_s: float


@dataclass(frozen=True, slots=True)
class Programs:
    """All that a datacenter file would run. ``folder`` is that of the file, as an absolute path."""

    vms: tuple[ProgramSpec, ...] = ()
    probes: tuple[ProbeSpec, ...] = ()
    folder: str = ""
    #: Variables of all commands among the clients.
    environment: tuple[tuple[str, str], ...] = ()
    #: Services that depend on probes. The roles know nothing of probes, so they lack these.
    services: tuple[ServiceSpec, ...] = ()

    def of(self, vm: str) -> ProgramSpec | None:
        """Return the program of a VM, if it has one."""
        return next((program for program in self.vms if program.vm == vm), None)
