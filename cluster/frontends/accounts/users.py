"""Users of the REST interface and the console, with their passwords and rights.

The VRM stores them, except for the first user, whose login comes with the launch. Only this process
changes them, so it needs to read them at logins only.
"""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import scrypt, sha256
from hmac import compare_digest

from cluster.frontends.accounts.rights import ADMINISTRATOR, BUILT_IN_ROLES, Right
from cluster.frontends.http.errors import invalid
from cluster.rpc.v1 import accounts_pb2 as pb

_SHA256_DIGITS = 64


class Accounts:
    """All users and roles, with those that the VRM returned last."""

    def __init__(self, first_user: str, password: str) -> None:
        self.first = pb.User(name=first_user, roles=[ADMINISTRATOR], description="first user")
        set_password(self.first, password, salt=b"first user")
        self._stored: dict[str, pb.User] = {}
        self._roles = dict(BUILT_IN_ROLES)
        self.role_messages = _built_in_messages()

    def update(self, answer: pb.ListAccountsResponse) -> None:
        """Replace the stored accounts by those of ``answer``."""
        self._stored = {user.name: user for user in answer.users}
        self.role_messages = [*_built_in_messages(), *answer.roles]
        self._roles = BUILT_IN_ROLES | {
            role.name: frozenset(Right(one) for one in role.rights if one in [*Right])
            for role in answer.roles
        }

    def users(self) -> list[pb.User]:
        return [self.first, *self._stored.values()]

    def find(self, name: str) -> pb.User | None:
        return self.first if name == self.first.name else self._stored.get(name)

    def accepts(self, name: str, key: str) -> bool:
        """Return whether ``key`` is the password of ``name``, or its SHA-256 in hexadecimal.

        Clients send either, and not all of them say which.
        """
        user = self.find(name)
        if user is None:
            return False
        possible = [_sha256(key)]
        if len(key) == _SHA256_DIGITS:
            possible.insert(0, key.lower())
        return any(compare_digest(_digest(one, user.salt), user.digest) for one in possible)

    def rights_of(self, name: str) -> frozenset[Right]:
        user = self.find(name)
        return self.rights_by(user.roles if user else ())

    def rights_by(self, roles: Iterable[str]) -> frozenset[Right]:
        return frozenset[Right]().union(*(self._roles.get(role, ()) for role in roles))

    def check_roles(self, roles: Iterable[str]) -> list[str]:
        """Return ``roles``. Raises ``HttpError`` where one does not exist."""
        wanted = [*roles]
        for role in wanted:
            if role not in self._roles:
                raise invalid(f"role '{role}' not found; choose from {', '.join(self._roles)}")
        return wanted


def set_password(user: pb.User, password: str, salt: bytes) -> None:
    user.salt = salt
    user.digest = _digest(_sha256(password), salt)


def _built_in_messages() -> list[pb.Role]:
    return [
        pb.Role(name=name, rights=sorted(rights), description="built in")
        for name, rights in BUILT_IN_ROLES.items()
    ]


def _sha256(password: str) -> str:
    return sha256(password.encode()).hexdigest()


def _digest(sha256_hex: str, salt: bytes) -> bytes:
    """Return a digest that takes about 10 ms, and so long for each guess of a thief."""
    return scrypt(sha256_hex.encode(), salt=salt, n=1 << 12, r=8, p=1)
