"""Service for users and roles."""

from __future__ import annotations

from cluster.roles.vrm.accounts.store import AccountStore
from cluster.rpc.errors import unary
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.rpc.v1 import accounts_pb2_grpc


class AccountsService(accounts_pb2_grpc.AccountsServicer):
    """Lists and changes the accounts in ``book``."""

    def __init__(self, book: AccountStore) -> None:
        self._book = book

    @unary
    async def ListAccounts(self, request: pb.ListAccountsRequest) -> pb.ListAccountsResponse:
        return pb.ListAccountsResponse(
            users=self._book.users.values(), roles=self._book.roles.values()
        )

    @unary
    async def SaveUser(self, request: pb.SaveUserRequest) -> pb.User:
        return self._book.save_user(request.user, added=request.added)

    @unary
    async def DeleteUser(self, request: pb.DeleteUserRequest) -> pb.User:
        return self._book.delete_user(request.name)

    @unary
    async def SaveRole(self, request: pb.SaveRoleRequest) -> pb.Role:
        return self._book.save_role(request.role, added=request.added)

    @unary
    async def DeleteRole(self, request: pb.DeleteRoleRequest) -> pb.Role:
        return self._book.delete_role(request.name)
