"""Users and roles that the VRM stores for the REST interface and the console."""

from __future__ import annotations

import grpc

from cluster.api.connection import Connection
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.rpc.v1.accounts_pb2_grpc import AccountsStub

#: Every request of a user who has logged in may wait for this answer, so there is one attempt.
ANSWER_S = 5.0


async def read_accounts(connection: Connection) -> pb.ListAccountsResponse | None:
    """Return all users and roles; ``None`` without an answer."""
    try:
        found: pb.ListAccountsResponse = await AccountsStub(connection.channel).ListAccounts(
            pb.ListAccountsRequest(), timeout=ANSWER_S
        )
    except grpc.aio.AioRpcError:
        return None
    return found
