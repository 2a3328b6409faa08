"""Campaigns on the nodes of a Ray cluster, as the command sees them."""

from __future__ import annotations

import pickle
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from multiprocessing.connection import Connection
from typing import Any

from cluster.files.output_files import Unwritten
from cluster.live import child_process
from cluster.live.launch import ray_address
from cluster.runtime.policies import files as policy_files
from cluster.simulated.runs.campaign import POLL_S, Campaign
from cluster.simulated.runs.failure import RunFailure
from cluster.tools.ray_campaigns import written_files
from cluster.tools.ray_campaigns.assignments import Assignments
from cluster.tools.ray_campaigns.code_version import code_version
from cluster.tools.ray_campaigns.messages import (
    Ended,
    FromNode,
    Gone,
    Join,
    Joined,
    NodeInfo,
    Round,
    Task,
    ToNode,
)
from cluster.tools.ray_campaigns.written_files import WithFiles
from fusion.errors import Refused

#: Time limit for the driver to end its processes on all nodes.
_LEAVE_S = 15.0


@contextmanager
def ray_nodes(
    address: str | None, jobs: int | None, warn: Callable[[str], None]
) -> Iterator[RayNodes | None]:
    """Yield the nodes of the Ray cluster at ``address``, with ``jobs`` processes each; None without
    an address.

    Raises ``FusionError`` where there is no usable cluster.
    """
    where = ray_address.resolve(address) if address else None
    if where is None:
        yield None
        return
    where = ray_address.probe(where)
    process, pipe = child_process.start("cluster.tools.ray_campaigns.driver")
    joined: Joined | None = None
    try:
        pipe.send(Join(where, code_version()))
        try:
            joined = pipe.recv()
        except EOFError, ConnectionError:
            joined = Joined((), "the connection was lost")
        assert joined is not None
        if joined.problem:
            raise Refused(f"cannot run on the Ray cluster at {where.address}: {joined.problem}")
        yield RayNodes(pipe, joined.nodes, jobs, warn)
    finally:
        if joined is None:  # interrupted, before there was anything to end in good order
            process.kill()
        pipe.close()  # which ends the driver; nobody has to wait for that
        with suppress(subprocess.TimeoutExpired, KeyboardInterrupt):
            process.wait(_LEAVE_S)


@dataclass(slots=True)
class _Node:
    info: NodeInfo
    jobs: int
    ready: bool = False
    task: bytes = b""
    round: int = 0


class RayNodes:
    """Nodes that run the seeds of campaigns; see ``campaign.Nodes``.

    ``warn`` receives a sentence for each node that is left out or dies.
    """

    def __init__(
        self,
        pipe: Connection,
        nodes: tuple[NodeInfo, ...],
        jobs: int | None,
        warn: Callable[[str], None],
    ) -> None:
        self._pipe = pipe
        self._nodes = {node.id: _Node(node, jobs or node.cores) for node in nodes}
        self._warn = warn
        self._round = 0

    @property
    def count(self) -> int:
        return len(self._nodes)

    @property
    def jobs(self) -> int:
        return sum(node.jobs for node in self._nodes.values())

    def outcomes[Outcome](
        self, campaign: Campaign[Any, Outcome], interrupted: Callable[[], bool]
    ) -> Iterator[Outcome]:
        """Yield the outcomes of ``campaign``; those that no node is left for come from here."""
        try:
            yield from self._outcomes(campaign, interrupted)
        except KeyboardInterrupt:
            self._nodes.clear()  # a message may have been read in part
            raise

    def _outcomes[Outcome](
        self, campaign: Campaign[Any, Outcome], interrupted: Callable[[], bool]
    ) -> Iterator[Outcome]:
        self._round += 1
        task = _task(campaign)
        assigned = Assignments(campaign.seeds)
        while assigned.left and self._nodes and not interrupted():
            for node in self._nodes.values():
                if node.ready:
                    self._assign_seeds(node, task, campaign.request_of, assigned)
            for message in self._messages():
                if isinstance(message, Gone):
                    self._leave_out(message, assigned)
                elif message.content:
                    yield from self._ended(message, campaign, assigned)
                else:
                    self._nodes[message.node].ready = True
        if assigned.left and not interrupted():
            self._warn("no Ray nodes are left; the remaining runs continue on this machine")
            here = replace(campaign, seeds=assigned.left, nodes=None)
            yield from here.outcomes(interrupted)

    def _assign_seeds(
        self,
        node: _Node,
        task: bytes,
        request_of: Callable[[int], Any],
        assigned: Assignments,
    ) -> None:
        seeds = assigned.take(node.info.id, node.jobs, time.monotonic())
        if not seeds:
            return
        if node.round != self._round:
            if node.task != task:
                node.task = task
                self._send(ToNode(node.info.id, task, begins=True))
            node.round = self._round
            begins = Round(self._round, request_of, node.jobs)
            self._send(ToNode(node.info.id, pickle.dumps(begins)))
        self._send(ToNode(node.info.id, pickle.dumps(seeds)))

    def _send(self, message: ToNode) -> None:
        with suppress(ConnectionError):  # the driver is dead; the next read detects it
            self._pipe.send(message)

    def _messages(self) -> Iterator[FromNode | Gone]:
        """Yield what has arrived, after a short time at the latest."""
        try:
            within_s = POLL_S
            while self._pipe.poll(within_s):
                yield self._pipe.recv()
                within_s = 0.0
        except EOFError, ConnectionError:
            for node in list(self._nodes):
                yield Gone(node, "the connection to the cluster was lost")

    def _leave_out(self, message: Gone, assigned: Assignments) -> None:
        node = self._nodes.pop(message.node, None)
        if node is not None:
            assigned.drop(message.node)
            self._warn(f"continuing without node {node.info.name}: {message.reason}")

    def _ended[Outcome](
        self, message: FromNode, campaign: Campaign[Any, Outcome], assigned: Assignments
    ) -> Iterator[Outcome]:
        """Yield the outcome in ``message`` if it is the first one of its seed."""
        ended: Ended = pickle.loads(message.content)
        found = ended.found
        if ended.round != self._round:
            return
        if isinstance(found, RunFailure) and not found.traceback:  # its process died
            if assigned.die(message.node, ended.seed):
                yield campaign.lost(ended.seed, found)
        elif assigned.end(message.node, ended.seed, time.monotonic()):
            yield _outcome(ended.seed, found, campaign)


def _task(campaign: Campaign[Any, Any]) -> bytes:
    return pickle.dumps(
        Task(
            work=campaign.work,
            prepare=campaign.prepare,
            copies=campaign.copies,
            writes_files=campaign.folder is not None,
            policies=policy_files.used(),
        )
    )


def _outcome[Outcome](seed: int, found: Any, campaign: Campaign[Any, Outcome]) -> Outcome:
    if isinstance(found, RunFailure):
        return campaign.lost(seed, found)
    if not isinstance(found, WithFiles):
        outcome: Outcome = found
        return outcome
    assert campaign.folder is not None
    try:
        written_files.write(found.files, campaign.folder)
    except Unwritten as problem:
        return campaign.unwritten(found.outcome, str(problem))
    written: Outcome = found.outcome
    return written
