"""Base of channels that add something to the calls of another one."""

from __future__ import annotations

from typing import Self

import grpc

from cluster.rpc.large_messages import drops_large, lossy_bps


class WrappedChannel(grpc.aio.Channel):
    """Connection of the channel ``plain``. Subclasses have the four kinds of calls."""

    def __init__(self, plain: grpc.aio.Channel) -> None:
        self._plain = plain

    @property
    def drops_large(self) -> bool:
        return drops_large(self._plain)

    @property
    def lossy_bps(self) -> float:
        return lossy_bps(self._plain)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self, grace: float | None = None) -> None:
        await self._plain.close(grace)

    def get_state(self, try_to_connect: bool = False) -> grpc.ChannelConnectivity:
        return self._plain.get_state(try_to_connect)

    async def wait_for_state_change(self, last_observed_state: grpc.ChannelConnectivity) -> None:
        await self._plain.wait_for_state_change(last_observed_state)

    async def channel_ready(self) -> None:
        await self._plain.channel_ready()
