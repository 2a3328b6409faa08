"""Services and clients: what users get of a datacenter."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.outages import OutageAccount
from cluster.api.handles.records import Fields, Record, Records
from cluster.api.operations.clients import list_clients
from cluster.api.operations.outage_accounts import read_accounts
from cluster.api.operations.rows import Row
from cluster.api.operations.services import list_services
from fusion.health.accounts.documents import account_to_json

__all__ = [
    "Client",
    "Clients",
    "Service",
    "ServiceLeader",
    "ServiceState",
    "ServiceSummary",
    "Services",
    "SilentVm",
    "VerifiedClient",
]


class ServiceState(StrEnum):
    """State of a service."""

    UNKNOWN = "unknown"
    UP = "up"
    DEGRADED = "degraded"
    PARTLY_DOWN = "partly down"
    DOWN = "down"


class SilentVm(Record):
    """A service VM that isn't responding, or can't reach its majority."""

    vm: str
    host: str | None


class ServiceLeader(Record):
    """The leader VM of one of a service's groups."""

    group: str
    vm: str
    host: str | None


class ServiceFields(Fields):
    """Attributes of a service."""

    state: ServiceState
    #: When it entered that state.
    since_s: float
    #: What it is missing.
    reason: str | None
    silent_vms: Records[SilentVm]
    #: Majority members that respond, but reach too few of the others, or only over poor links.
    cut_off_vms: Records[SilentVm]
    #: Share of its users who are getting responses.
    answered_share: float | None
    #: Time without responses since the launch, weighted by the share of users affected.
    lost_s: float
    #: Its target availability.
    objective: float
    #: How long its state has been unknown since the launch. Not included in ``lost_s``.
    unmeasured_s: float
    #: Its leader VM, if it has exactly one.
    leader: str | None
    #: The leaders of all its groups; empty while its state is unknown.
    leaders: Records[ServiceLeader]
    #: Downtime that its objective allows in ``error_budget_period_s``.
    error_budget_s: float
    #: 30 days, or the time since the launch if that is longer.
    error_budget_period_s: float
    #: ``lost_s`` as a share of ``error_budget_s``; it can exceed 1.
    error_budget_used: float


class ServiceSummary(ServiceFields, Record):
    """A service at one point in time."""

    name: str


class Service(ServiceFields, Handle):
    """A service defined in the datacenter file."""

    async def _read(self, connection: Connection) -> Row:
        listed = await list_services(connection, only=self._key)
        rows = [row for row in listed if row["name"] == self._key]
        return only(rows, "service", self._name)

    def account(self) -> OutageAccount:
        """Return its outage breakdown, including what it is waiting for if it is down."""
        accounts = self._driver.read(read_accounts)
        return OutageAccount(account_to_json(accounts.of_service(self._name)))


class Services(Collection[Service]):
    """A datacenter's services, by name."""

    _handle, _noun = Service, "service"
    _counted = "service"

    async def _read(self, connection: Connection) -> list[Row]:
        return await list_services(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await list_services(connection, only=name)


class ClientFields(Fields):
    """Attributes of a client. Figures that were not measured are None."""

    vm: str
    #: ``ram`` or ``disk``: where an entry is stored when it is acknowledged.
    durability: str
    requests: int
    answered: int
    failed: int
    #: Requests that were due during outages, but not sent because it was waiting. Not counted in
    #: ``requests``.
    unsent: int
    #: The outstanding request, plus the overdue ones that become ``unsent`` if it fails.
    pending: int
    #: Share of ``requests`` plus ``unsent`` that got a response.
    availability: float | None
    latency_p50_s: float | None
    latency_p95_s: float | None
    latency_p99_s: float | None
    #: Longest time between two responses.
    longest_gap_s: float | None
    #: Number of older requests that are kept only as totals.
    summed: int | None
    guest_cluster: str | None
    #: Acknowledged entries that its VM no longer has; only ``Clients.verify`` counts them.
    lost: int | None
    #: Lost entries that were acknowledged as written to disk.
    lost_durable: int | None
    #: Entries that an operator discarded by rolling back.
    rolled_back: int | None
    #: True if the array didn't respond, so only memory was checked.
    memory_only: bool | None


class VerifiedClient(ClientFields, Record):
    """A client whose ledger has been checked. The counts are None if it couldn't be read."""

    name: str


class Client(ClientFields, Handle):
    """A client that sends requests to a VM. You can read it while the VRM is down."""

    async def _read(self, connection: Connection) -> Row:
        listed = await list_clients(connection, only=self._key)
        rows = [row for row in listed if row["name"] == self._key]
        return only(rows, "client", self._name)


class Clients(Collection[Client]):
    """A datacenter's clients, by name."""

    _handle, _noun = Client, "client"

    async def _read(self, connection: Connection) -> list[Row]:
        return await list_clients(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await list_clients(connection, only=name)

    def verify(self) -> Records[VerifiedClient]:
        """Read every client's ledger, and count the acknowledged entries that were lost."""
        rows = self._driver.do(lambda it: list_clients(it, verify=True))
        return Records(map(VerifiedClient, rows))


class WithServices(Driven):
    """Part of ``Datacenter``."""

    def outages(self) -> Records[OutageAccount]:
        """Return the outage breakdown of each service and VM that has been down."""
        accounts = self._driver.read(read_accounts).accounts
        return Records(OutageAccount(account_to_json(each)) for each in accounts)

    @property
    def services(self) -> Services:
        """The services defined in its file."""
        return Services(self._driver)

    @property
    def clients(self) -> Clients:
        """The clients of its VMs."""
        return Clients(self._driver)


COMMANDS: dict[str, str] = {
    "service list": "Datacenter.services",
    "service show": "Service.account",
    "client list": "Datacenter.clients",
}
