"""The process that is connected to Ray: ``python -m cluster.tools.ray_campaigns.driver``."""

from __future__ import annotations

import asyncio
import os
import re
import secrets
import threading
from collections import Counter
from contextlib import suppress
from multiprocessing.connection import Connection

from cluster.live.launch.ray_connection import LiveActor, Node, RayConnection, error_summary
from cluster.live.network import tls
from cluster.system.pipes import pipe_to_parent
from cluster.tools.ray_campaigns.messages import FromNode, Gone, Join, Joined, NodeInfo, ToNode
from cluster.tools.ray_campaigns.node_actor import NodeActor
from fusion.errors import FusionError

#: Time limits for the start of an actor, and for the end of all of them.
_START_S, _LEAVE_S = 60.0, 5.0
_SILENT = "it stopped responding"

#: Error in Ray's messages about actors whose modules or classes are missing.
_NOT_IMPORTED = re.compile(r"(?:ImportError|ModuleNotFoundError|AttributeError): (.+)")


class Driver:
    """Starts an actor on every node, and passes messages between them and the command."""

    def __init__(self, pipe: Connection) -> None:
        self._pipe = pipe
        self._ray = RayConnection()
        self._orders: dict[str, asyncio.Queue[ToNode]] = {}

    async def run(self) -> None:
        """Serve the command until it closes the pipe."""
        join: Join = self._pipe.recv()
        ended = self._read_orders()
        try:
            nodes = await self._join(join)
        except FusionError as problem:
            self._pipe.send(Joined((), str(problem)))
            return
        self._orders = {node.id: asyncio.Queue() for node in nodes}
        self._pipe.send(Joined(_named(nodes)))
        serving = [asyncio.create_task(self._serve(node, join)) for node in nodes]
        await ended.wait()
        for task in serving:
            task.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(_LEAVE_S):
                await self._ray.leave()

    async def _join(self, join: Join) -> list[Node]:
        """Connect to the cluster, and return its nodes. Raises ``FusionError``."""
        await self._ray.join(join.where, f"fusion-runs-{secrets.token_hex(8)}")
        nodes = await self._ray.nodes()
        if not all(node.here for node in nodes):
            tls.check_token_beyond_this_machine(ray_asks_for_token=join.where.asks_for_token)
        return [node for node in nodes if node.cores] or nodes

    def _read_orders(self) -> asyncio.Event:
        """Pass the messages of the command on; return an event for the end of the command."""
        loop, ended = asyncio.get_running_loop(), asyncio.Event()

        def read() -> None:
            with suppress(EOFError, ConnectionError):
                while True:
                    order: ToNode = self._pipe.recv()
                    loop.call_soon_threadsafe(self._orders[order.node].put_nowait, order)
            loop.call_soon_threadsafe(ended.set)
            threading.Event().wait(2 * _LEAVE_S)
            os._exit(1)  # Ray does not answer

        threading.Thread(target=read, daemon=True).start()
        return ended

    async def _serve(self, node: Node, join: Join) -> None:
        """Start the actor of ``node``, and pass messages on until it dies."""
        try:
            async with asyncio.timeout(_START_S):
                name = f"runs-{node.id}"
                actor = await self._ray.create(name, NodeActor, (name, join.version), node)
        except TimeoutError:
            self._pipe.send(
                Gone(node.id, f"Ray didn't start a process there within {_START_S:.0f} s")
            )
            return
        except FusionError as problem:
            self._pipe.send(Gone(node.id, _reason(problem)))
            return
        self._pipe.send(FromNode(node.id))
        try:
            async with asyncio.TaskGroup() as both:
                both.create_task(self._send(node, actor))
                both.create_task(self._receive(node, actor))
        except ExceptionGroup as errors:
            # Ray's own errors have no cause: its texts are about identifiers.
            cause = getattr(errors.exceptions[0], "cause", None)
            self._pipe.send(Gone(node.id, str(cause or _SILENT)))

    async def _send(self, node: Node, actor: LiveActor) -> None:
        while True:
            order = await self._orders[node.id].get()
            await actor.ask("begin" if order.begins else "send", order.content)

    async def _receive(self, node: Node, actor: LiveActor) -> None:
        while True:
            for content in await actor.ask("receive"):
                self._pipe.send(FromNode(node.id, content))


def _reason(problem: FusionError) -> str:
    """Return why an actor did not start, without Ray's identifiers of it."""
    if problem.__cause__ is None:
        return str(problem)
    missing = _NOT_IMPORTED.search(str(problem.__cause__))
    if missing:
        return f"the emulator is missing or outdated there ({missing[1]})"
    summary = error_summary(problem.__cause__)
    return _SILENT if "died unexpectedly" in summary else summary  # the node was lost meanwhile


def _named(nodes: list[Node]) -> tuple[NodeInfo, ...]:
    """Return ``nodes`` with their addresses as names; several of one address get their ids, too."""
    addresses = Counter(node.address for node in nodes)
    return tuple(
        NodeInfo(
            node.id,
            node.address if addresses[node.address] == 1 else f"{node.address} ({node.id[:8]})",
            node.cores or 1,
        )
        for node in nodes
    )


def main() -> None:
    with suppress(ConnectionError):  # the command is gone
        asyncio.run(Driver(pipe_to_parent()).run())
    os._exit(0)  # threads of Ray may be stuck


if __name__ == "__main__":
    main()
