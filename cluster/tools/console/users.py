"""Users of the REST interface at the console: their passwords, sessions and rights."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from hashlib import sha256

from cluster.frontends.accounts.users import Accounts
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.tools.console.access import Visitor
from cluster.tools.console.sessions import Sessions
from fusion.errors import FusionError

#: Age at which accounts are read again, since the REST interface changes them.
FRESH_S = 5.0

#: Wrong passwords of a client before it has to wait, and the longest wait.
FREE_ATTEMPTS = 5
LONGEST_WAIT_S = 60.0
#: Clients of which wrong passwords are remembered.
MOST_CLIENTS = 10_000


class WrongLogin(FusionError):
    """Wrong name or password, or too many of them."""

    def __init__(self, text: str, wait_s: float = 0.0) -> None:
        super().__init__(text)
        self.wait_s = wait_s


class Attempts:
    """Slows down clients that guess passwords: each wrong one doubles the wait."""

    def __init__(self, elapsed_s: Callable[[], float]) -> None:
        self._elapsed_s = elapsed_s
        #: Number of failed attempts of each client, and the instant of the last one.
        self._failed_attempts: dict[str, tuple[int, float]] = {}

    def begin(self, client: str) -> None:
        """Count an attempt as wrong until it succeeds. Raises ``WrongLogin`` if it is too early."""
        number, last_s = self._failed_attempts.pop(client, (0, 0.0))
        now_s = self._elapsed_s()
        pause_s = min(LONGEST_WAIT_S, 2.0 ** min(number - FREE_ATTEMPTS, 10))
        left_s = last_s + pause_s - now_s if number >= FREE_ATTEMPTS else 0.0
        if left_s > 0.0:
            self._failed_attempts[client] = number, last_s
            raise WrongLogin(f"too many failed logins; try again in {left_s + 0.5:.0f} s", left_s)
        if len(self._failed_attempts) >= MOST_CLIENTS:
            del self._failed_attempts[next(iter(self._failed_attempts))]
        self._failed_attempts[client] = number + 1, now_s

    def succeeded(self, client: str) -> None:
        self._failed_attempts.pop(client, None)


class LoggedIn:
    """Users who logged in with accounts that the VRM stores, and the first user."""

    def __init__(
        self,
        read_accounts: Callable[[], Awaitable[pb.ListAccountsResponse | None]],
        accounts: Accounts,
        sessions: Sessions,
        elapsed_s: Callable[[], float],
    ) -> None:
        self._read_accounts = read_accounts
        self._accounts = accounts
        self._sessions = sessions
        self._elapsed_s = elapsed_s
        self._attempts = Attempts(elapsed_s)
        self._read_s = -FRESH_S
        self._known = False  # until the VRM has answered once

    async def log_in(self, name: str, password: str, client: str) -> str:
        """Return the secret of a new session. Raises ``WrongLogin``."""
        self._attempts.begin(client)
        if name != self._accounts.first.name and not await self._read():
            self._attempts.succeeded(client)
            raise FusionError("the VRM is not responding; log in once it is back")
        # Slow on purpose, so not in the thread that sends samples.
        if not await asyncio.to_thread(self._accounts.accepts, name, password):
            raise WrongLogin("wrong user name or password")
        self._attempts.succeeded(client)
        return self._sessions.begin(name, self._password_of(name))

    def log_out(self, secret: str) -> None:
        self._sessions.end(secret)

    async def visitor(self, session: str, *, now: bool = False) -> Visitor | None:
        """Return the user of ``session``, unless the account is gone or has a new password."""
        found = self._sessions.find(session)
        if found is None:
            return None
        if now or self._elapsed_s() - self._read_s >= FRESH_S:
            self._known |= await self._read()
        if self._password_of(found.user) != found.password:
            if self._known:
                self._sessions.end(session)
            return None
        return Visitor(found.user, self._accounts.rights_of(found.user))

    def _password_of(self, name: str) -> str:
        user = self._accounts.find(name)
        return sha256(user.digest).hexdigest() if user else ""

    async def _read(self) -> bool:
        """Read all accounts. Without an answer of the VRM, those read before stay."""
        self._read_s = self._elapsed_s()
        answer = await self._read_accounts()
        if answer is None:
            return False
        self._accounts.update(answer)
        return True
