"""Messages between the command, its driver, and the processes on nodes."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, NamedTuple

from cluster.live.launch.ray_address import RayAddress
from cluster.runtime.policies.files import PolicyFiles
from cluster.tools.ray_campaigns.code_version import CodeVersion


class Join(NamedTuple):
    """First message to the driver."""

    where: RayAddress
    version: CodeVersion


class NodeInfo(NamedTuple):
    """A node of the cluster; ``name`` is for messages."""

    id: str
    name: str
    cores: int


class Joined(NamedTuple):
    """First answer of the driver, with its nodes, or with the reason why there are none."""

    nodes: tuple[NodeInfo, ...]
    problem: str = ""


class ToNode(NamedTuple):
    """A pickled message to a node. With ``begins``, it is a ``Task``, for a new process there."""

    node: str
    content: bytes
    begins: bool = False


class FromNode(NamedTuple):
    """A pickled ``Ended`` from a node; the first message has no content, and means it is ready."""

    node: str
    content: bytes = b""


class Gone(NamedTuple):
    """A node cannot be used, or no longer."""

    node: str
    reason: str


@dataclass(frozen=True, slots=True)
class Task:
    """Work of a process on a node; see the attributes of ``Campaign``."""

    work: Callable[..., Any]
    prepare: Callable[[Any], AbstractContextManager[Any]]
    copies: bool
    writes_files: bool
    policies: PolicyFiles


class Round(NamedTuple):
    """The requests of the next campaign, which has the same task, and so many processes; the last
    one is over.
    """

    number: int
    request_of: Callable[[int], Any]
    jobs: int


class Ended(NamedTuple):
    """A seed of a round has ended, with its outcome or a ``RunFailure``."""

    round: int
    seed: int
    found: Any
