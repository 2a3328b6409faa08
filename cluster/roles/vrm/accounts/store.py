"""Stored users and roles."""

from __future__ import annotations

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.errors import NotFound, Refused

#: Larger numbers would slow the list of accounts down, which each login reads.
MOST_ACCOUNTS = 1000


class AccountStore:
    """Users and roles by name, in the order in which they were added."""

    def __init__(self, store: VrmStore, clock: Clock) -> None:
        self._store = store
        self._clock = clock
        self.users = {
            name: pb.User.FromString(message)
            for name, message in store.read("SELECT name, message FROM users ORDER BY number")
        }
        self.roles = {
            name: pb.Role.FromString(message)
            for name, message in store.read("SELECT name, message FROM roles ORDER BY number")
        }

    def save_user(self, user: pb.User, *, added: bool) -> pb.User:
        """Add or replace ``user``. Raises ``FusionError`` with nothing changed."""
        _check(user.name, "user", self.users, added=added)
        old = self.users.get(user.name)
        user.created_s = self._clock.now() if old is None else old.created_s
        self._write("users", user)
        self.users[user.name] = user
        return user

    def delete_user(self, name: str) -> pb.User:
        if name not in self.users:
            raise NotFound(f"user {name} not found")
        self._store.write("DELETE FROM users WHERE name = ?", (name,))
        return self.users.pop(name)

    def save_role(self, role: pb.Role, *, added: bool) -> pb.Role:
        """Add or replace ``role``. Raises ``FusionError`` with nothing changed."""
        _check(role.name, "role", self.roles, added=added)
        self._write("roles", role)
        self.roles[role.name] = role
        return role

    def delete_role(self, name: str) -> pb.Role:
        """Delete a role that no user has."""
        if name not in self.roles:
            raise NotFound(f"role {name} not found")
        holder = next((user.name for user in self.users.values() if name in user.roles), None)
        if holder is not None:
            raise Refused(f"role {name} can't be deleted: it is assigned to user {holder}")
        self._store.write("DELETE FROM roles WHERE name = ?", (name,))
        return self.roles.pop(name)

    def _write(self, table: str, message: pb.User | pb.Role) -> None:
        self._store.write(
            f"INSERT INTO {table} (name, message) VALUES (?, ?) "
            "ON CONFLICT (name) DO UPDATE SET message = excluded.message",
            (message.name, message.SerializeToString()),
        )


def _check(
    name: str, kind: str, known: dict[str, pb.User] | dict[str, pb.Role], *, added: bool
) -> None:
    if added and name in known:
        raise Refused(f"{kind} {name} already exists")
    if added and len(known) >= MOST_ACCOUNTS:
        raise Refused(f"there are already {MOST_ACCOUNTS} {kind}s; delete some first")
    if not added and name not in known:
        raise NotFound(f"{kind} {name} not found")
