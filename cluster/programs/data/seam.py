"""``cluster.runtime.program_data.ProgramData`` of a supervisor, for the VRM of either world."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, closing, nullcontext
from dataclasses import asdict

from cluster.programs.client import SupervisorClient
from cluster.runtime.clock import Clock
from cluster.runtime.program_data import ProgramData
from fusion.programs.data import DataOrder

#: Time between two polls for an answer. A simulated world cannot wait for a socket.
_POLL_S = 0.005


class SupervisorData(ProgramData):
    """Uses its socket within ``outside``."""

    def __init__(
        self,
        client: SupervisorClient,
        clock: Clock,
        outside: Callable[[], AbstractContextManager[object]] = nullcontext,
    ) -> None:
        self._client = client
        self._clock = clock
        self._outside = outside

    def has_program(self, number: int, vm: str) -> bool:
        with self._outside():
            return bool(self._client.ask("has-program", number=number, vm=vm))

    async def carry_out(self, order: DataOrder) -> None:
        with self._outside():
            call = self._client.open("data", **asdict(order))
        with closing(call):
            while not call.is_over:
                await self._clock.sleep(_POLL_S)
                with self._outside():
                    call.read(wait=False)
