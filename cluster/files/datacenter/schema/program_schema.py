"""Schema of real programs and of their probes."""

from __future__ import annotations

import re
from pathlib import PurePosixPath
from typing import Annotated, Literal
from urllib.parse import urlsplit

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import After, Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Duration, DurationOrZero, Name, Whole
from fusion.errors import InvalidInput
from fusion.programs import words

#: Least interval of a probe.
LEAST_INTERVAL_S = 0.01

_VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_]*", re.ASCII)
_TARGET = re.compile(r"[A-Za-z0-9_.-]+:([0-9]{1,5})", re.ASCII)
_PORT_AND_PATH = re.compile(r":?([0-9]{1,5})(/[!-~]*)?", re.ASCII)


def _text(value: object) -> object:
    """Return a whole number as text. Other values may have lost the form in which they stood."""
    if isinstance(value, bool | float):
        raise InvalidInput(f"{shown(value)} is not text; put it in quotes")
    return str(value) if isinstance(value, int) else value


def _list(value: object) -> object:
    if isinstance(value, str):
        raise InvalidInput(
            "a command must be a list, because it isn't run through a shell; for example, [etcd, "
            "--name, a]"
        )
    return value


def _named(command: list[str]) -> list[str]:
    if not command[0]:
        raise InvalidInput("the first item is the program name, and can't be empty")
    return command


def _variable(name: str) -> str:
    if not _VARIABLE.fullmatch(name):
        raise InvalidInput(f"{shown(name)} is not a variable name; use letters, digits and _")
    return name


def _path(path: str) -> str:
    parts = PurePosixPath(path).parts
    if not parts or path.startswith("/") or ".." in parts or "\0" in path:
        raise InvalidInput(f"{shown(path)} is not a path inside DATA; for example, redis.conf")
    return path


def _target(value: object) -> str:
    found = _TARGET.fullmatch(value) if isinstance(value, str) else None
    if found is None or not 0 < int(found[1]) < 65536:
        raise InvalidInput(f"{shown(value)} is not a VM and port; for example, db-1:5432")
    return found[0]


def _url(value: object) -> str:
    try:
        parts = urlsplit(value if isinstance(value, str) else "")
        is_url = parts.scheme == "http" and parts.hostname and parts.port != 0
    except ValueError:
        is_url = False
    if not is_url or not re.fullmatch("[!-~]+", str(value)):
        raise InvalidInput("this is not a plain HTTP URL; for example, http://web-1:8080/health")
    return str(value)


def _own_url(value: object) -> str:
    """Return the URL of a port and a path of the VM itself."""
    text = str(value).removeprefix("http://${ADDRESS}").removeprefix("http://${VM}")
    found = _PORT_AND_PATH.fullmatch(text)
    if found is None or not 0 < int(found[1]) < 65536:
        raise InvalidInput(f"{shown(value)} is not a port and path; for example, 8008/health")
    return words.check(f"http://${{ADDRESS}}:{found[1]}{found[2] or '/'}", words.OF_VMS)


VmText = Annotated[str, Before(_text, int), After(lambda text: words.check(text, words.OF_VMS))]
ClientText = Annotated[
    str, Before(_text, int), After(lambda text: words.check(text, words.OF_CLIENTS))
]
VmCommand = Annotated[list[VmText], Before(_list), Limits(1), After(_named)]
#: Command that runs among the clients.
ClientCommand = Annotated[list[ClientText], Before(_list), Limits(1), After(_named)]
ClientEnvironment = dict[Annotated[str, After(_variable)], ClientText]


def _check_one_way(entry: Ready | Probe, example: str) -> None:
    ways = [key for key in ("run", "tcp", "http") if getattr(entry, key) is not None]
    if len(ways) > 1:
        raise InvalidInput(f"{' and '.join(ways)} can't be used together; keep only one")
    if not ways:
        raise InvalidInput(f"run, tcp or http is missing; for example, {example}")


class Ready(Entry):
    """Sign that a program serves."""

    run: VmCommand | None = None
    """A command that must exit with status 0."""
    tcp: Annotated[Whole, Limits(1, 65535)] | None = None
    """A port that must accept connections."""
    http: Annotated[str, Parsed(_own_url, int | str)] | None = None
    """A port and path that must respond, such as `8008/health`."""

    def check(self) -> None:
        _check_one_way(self, "{tcp: 2379}")


class Program(Entry):
    """Program of each VM of a group."""

    run: VmCommand
    """The command as a list of arguments, because it isn't run through a shell. It starts in the
    `${DATA}` folder. A relative program path is resolved from the datacenter file's folder."""
    ready: Ready | None = None
    """Readiness check, run inside the VM: `tcp`, `http` or `run`. Default: ready after half a
    second."""
    restart: Literal["always", "on-failure", "never"] = "on-failure"
    """Whether to restart the program if it exits on its own."""
    restart_delay: DurationOrZero = 1.0
    """Delay before that restart."""
    stop_timeout: DurationOrZero | None = None
    """Time from SIGTERM to SIGKILL when the VM is shut down or rebooted. Can't exceed the VM's
    `shutdown`. Default: the VM's shutdown time."""
    environment: dict[Annotated[str, After(_variable)], VmText] = {}
    """Environment variables, in addition to the launch environment and `VM`, `DATA`, `ADDRESS` and
    `FOLDER`."""
    files: dict[Annotated[str, After(_path)], VmText] = {}
    """File contents, keyed by path inside `${DATA}`. Any missing file is written before the program
    starts."""
    root: bool = False
    """Whether the VM's processes run as root, with privileges limited to the VM's network. They can
    then add floating addresses and send raw packets, as keepalived does."""
    intercept_syncs: bool = True
    """Whether `fsync` and related calls wait for the emulated storage. With `false`, they go to the
    real disk and never fail with EINTR, but an experiment that injects a fault into this VM's
    storage can't pass."""


class Probe(Entry):
    """Command, connection or request from among the clients."""

    name: Name
    """Probe name. Must differ from all other probe and VM names."""
    run: ClientCommand | None = None
    """A command that must exit with status 0. A probe needs one of `run`, `tcp` or `http`."""
    tcp: Annotated[str, Parsed(_target, str)] | None = None
    """A `VM:PORT` that must accept a connection."""
    http: Annotated[str, Parsed(_url, str)] | None = None
    """A URL that must respond with a status below 400."""
    every: Duration = 1.0
    """Time between attempts, at least 10ms."""
    timeout: Duration = 1.0
    """Timeout for one attempt, which then counts as failed."""

    def check(self) -> None:
        _check_one_way(self, "tcp: db-1:5432")
        if self.every < LEAST_INTERVAL_S:
            raise InvalidInput(f"every {self.every:g} s is too often; it must be 10ms or more")
