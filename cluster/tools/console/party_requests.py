"""Orders of the page for the VRM, arrays and sites: switchovers, and fail-overs of groups."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, nullcontext

from cluster.api.connection import Connection
from cluster.api.errors import Unreachable
from cluster.api.operations.pairs import pair_status, switch_pair
from cluster.api.operations.site_recovery import discard_changes, take_over_order, trial_order
from cluster.api.operations.tasks import task_status, until_ended
from cluster.runtime.parties import VRM
from cluster.telemetry.state_history.sections.parties import pairs_of
from cluster.tools.console.documents import request_of, values_of
from cluster.tools.console.orders import NAME, SWITCH, Json
from cluster.tools.console.page_connection import Away, PageConnection
from fusion.errors import NothingRuns, Refused

_GROUP = {"group": NAME, "site": NAME}


class PartyRequests:
    """Carries out what ``fusion vrm switch``, ``array switch`` and ``site`` do.

    The page cannot follow a task of the other site, so each answer comes when its order has ended.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._pairs = pairs_of(connection.deployment.spec())
        self._sites = connection.sites
        self.questions: Mapping[str, Callable[[Json], Awaitable[Json]]] = {
            "pair.switch": self.switch,
            "site.fail-over": self.fail_over,
            "site.test": self.test,
            "site.discard": self.discard,
        }

    async def switch(self, document: Json) -> Json:
        """Let a standby take over. The order names the active node, so a repetition is harmless."""
        request_of(document)
        values = values_of(document, {"pair": NAME, "active": NAME})
        name, active = values["pair"], values["active"]
        title = "the VRM" if name == VRM else f"array {name}"
        if name not in self._pairs:
            raise Refused(f"{title} has no standby")
        pair = self._connection, self._pairs[name], title
        if (await pair_status(*pair))["active"] != active:
            raise Refused(f"{active} is not the active node of {title}")
        return {"detail": f"{(await switch_pair(*pair))['active']} is now active"}

    async def fail_over(self, document: Json) -> Json:
        """Let ``site`` serve a group."""
        request = request_of(document)
        values = values_of(document, {**_GROUP, "force": SWITCH, "discard": SWITCH})
        order = take_over_order(**values)
        async with self._at(order.site, request) as site:
            task = await order.send(site)
            if values.get("force"):
                others = [name for name in self._sites.names() if name != order.site]
                await self._sites.continue_clients(order.site, lost="".join(others))
            await _succeeded(site, task.id)
        return {"detail": f"{order.site} is now serving {order.group}"}

    async def test(self, document: Json) -> Json:
        """Start the copies of a group at ``site`` in a network of their own, and remove them."""
        request = request_of(document)
        order = trial_order(**values_of(document, _GROUP))
        async with self._at(order.site, request) as site:
            await _succeeded(site, (await order.send(site)).id)
        return {"detail": f"The copies of {order.group} have started at {order.site}"}

    async def discard(self, document: Json) -> Json:
        """Give up the changes of a group that only ``site`` has."""
        request = request_of(document)
        values = values_of(document, _GROUP)
        async with self._at(values["site"], request) as site:
            await discard_changes(site, values["group"])
        return {"detail": f"Replication to {values['site']} has resumed"}

    @asynccontextmanager
    async def _at(self, site: str, request: str) -> AsyncIterator[Connection]:
        """Yield a connection to the VRM of this site, or of the other one."""
        unknown = Refused(f"{site} is not the other site, or isn't running on this machine")
        title, here = f"the VRM at {site}", site == self._connection.name
        if not here and site not in self._sites.names():
            raise unknown
        try:
            async with (
                nullcontext(self._connection) if here else self._sites.connect(site) as found
            ):
                yield PageConnection(found, request, title=title)
        except NothingRuns:
            raise unknown from None
        except Unreachable:
            raise Away(f"{title} is not responding; try again") from None


async def _succeeded(site: Connection, task_id: str) -> None:
    """Return when a task has succeeded. Raises ``Refused`` with the reason if it has not."""
    task = await until_ended(site, task_id)
    if task_status(task) != "succeeded":
        raise Refused(task.reason or "the task was cancelled")
