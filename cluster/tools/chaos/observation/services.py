"""Services during a run of an experiment."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from cluster.roles.gateway.services.senders import SenderRequests
from cluster.rpc.service_history import HistoryReader
from cluster.rpc.service_states import checksums
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import GATEWAY
from cluster.tools.chaos.observation.measurements import ClientRequests
from cluster.tools.chaos.observation.service_links import ServiceLinks
from fusion.availability.services.history import ServiceHistory
from fusion.availability.services.meter import Checkpoint, ServiceMeter
from fusion.availability.services.states import ServiceState, State
from fusion.chaos.splits.lanes import Lanes
from fusion.errors import FusionError
from fusion.settings.services import with_needed
from fusion.spec import Datacenter


class ObservedServices:
    """Has the history of each service of ``datacenter``, by the clock of the gateway.

    The gateway measures the services of its own file. Those that it lacks, such as services of
    probes, are measured here with the same meter.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        clock: Clock,
        network: Network,
        links: ServiceLinks,
        *,
        has_gateway: bool,
    ) -> None:
        self._datacenter = datacenter
        self._clock = clock
        self._network = network
        self._links = links
        self._host_of: Mapping[str, str] = {}  # at the last measurement
        self._elsewhere: Mapping[str, str] = {}  # the same for VMs at the other site
        self._reader = (
            HistoryReader(network.channel(GATEWAY, Plane.SERVICE)) if has_gateway else None
        )
        #: History of each service: the copy of the gateway's, or that of the meter here.
        self._histories: dict[str, ServiceHistory] = {}
        #: Meter for the services that the gateway lacks, and its source of requests between VMs.
        self._own: tuple[ServiceMeter, SenderRequests] | None = None
        #: Time by which the gateway's clock is ahead of ``clock``.
        self._ahead_s = 0.0
        #: Whether the last reading of requests has failed, so that the meter has to start again.
        self._lacks_requests = False

    @property
    def states(self) -> dict[str, Sequence[ServiceState]]:
        """All states of each service so far."""
        return {name: it.states.get(name, ()) for name, it in self._histories.items()}

    @property
    def present(self) -> dict[str, ServiceState]:
        return {name: own[-1] if own else ServiceState() for name, own in self.states.items()}

    @property
    def measures_itself(self) -> bool:
        return self._own is not None

    @property
    def delay_s(self) -> float:
        """Time after which the states of an instant are final."""
        own_s = self._own[0].delay_s if self._own else 0.0
        return max(own_s, self._reader.delay_s if self._reader else 0.0)

    def has_settled(self, until_s: float) -> bool:
        return all(each.settled_s >= until_s for each in self._histories.values())

    async def begin(self, now_s: float, sample_every_s: float, time_limit_s: float) -> None:
        """Find out which services the gateway measures, and measure the others from ``now_s``."""
        services, reader = self._datacenter.services, self._reader
        await self.read(time_limit_s)
        if reader is not None and not reader.was_answered:
            raise FusionError("the gateway hasn't sent the service states")
        ours, theirs = checksums(services), reader.checksums if reader else {}
        lacking = dict.fromkeys(name for name in ours if ours[name] != theirs.get(name))
        shared = reader.history if reader else ServiceHistory()
        self._histories = {each.name: shared for each in services}
        if not lacking:
            return
        parts = {it.name: it for name in lacking for it in with_needed(name, services)}
        meter = ServiceMeter(
            [*parts.values()],
            self._datacenter.clients,
            self._datacenter.traffic.requests,
            sample_every_s,
        )
        # Those that the gateway measures too have their leaders already.
        present = self.present
        first = {
            name: ServiceState(at_s=now_s, is_launching=True)
            if name in lacking
            else ServiceState(at_s=now_s, leaders=present[name].leaders)
            for name in parts
        }
        meter.begin(Checkpoint(now_s, first), now_s)
        meter.end_launch(now_s + meter.warm_up_s)
        senders = SenderRequests(meter, self._network, lambda: self._clock.now() + self._ahead_s)
        self._own = meter, senders
        self._histories |= dict.fromkeys(lacking, meter.history)
        await self._clock.sleep(meter.warm_up_s)

    async def read(self, time_limit_s: float) -> None:
        """Read the latest results of the gateway."""
        if self._reader is not None:
            await self._reader.read(time_limit_s)

    async def measure(
        self,
        requests: ClientRequests | None,
        now_s: float,
        host_of: Mapping[str, str],
        time_limit_s: float,
        elsewhere: Mapping[str, str] = {},
    ) -> None:
        """Measure the other services by the new ``requests`` up to ``now_s``; None: unknown."""
        if self._own is None:
            return
        meter, senders = self._own
        if requests is None:
            self._lacks_requests = True
            meter.history.interrupt()
            return
        self._ahead_s = now_s - self._clock.now()
        if meter.links.members:
            self._note_links(meter, host_of, elsewhere)
        if self._lacks_requests:
            self._lacks_requests = False
            meter.begin(meter.checkpoint(), now_s)
            return
        await senders.read(lambda vm: host_of.get(vm, ""), time_limit_s)
        meter.note_sites(lambda vm: vm in elsewhere, now_s)
        meter.note_clients(_rows_of(requests))
        meter.advance(now_s)

    @property
    def is_steady(self) -> bool:
        """Whether the services that are measured here wait for no takeover."""
        return self._own is None or self._own[0].is_steady

    def skip(self, unread: ClientRequests, at_s: float, lasting_s: float) -> None:
        """Let time pass for the services that are measured here, after the ``unread`` requests."""
        if self._own is not None and not self._lacks_requests:
            meter, _ = self._own
            meter.note_clients(_rows_of(unread))
            meter.skip(at_s, lasting_s)

    def _note_links(
        self, meter: ServiceMeter, host_of: Mapping[str, str], elsewhere: Mapping[str, str]
    ) -> None:
        """Give ``meter`` the links since the last measurement. A move of a VM counts from now."""
        now_s = self._clock.now()
        for at_s, lanes in self._links.changes(now_s):
            if at_s >= now_s:
                self._host_of = host_of
                self._elsewhere = elsewhere
            meter.links.note(
                at_s + self._ahead_s, (lanes, self._host_of), (Lanes(), self._elsewhere)
            )

    def final_states(self) -> dict[str, Sequence[ServiceState]]:
        """Return ``states``, with the time after the last results as unmeasured."""
        return {name: history.interrupted(name) for name, history in self._histories.items()}

    def leader_of(self, service: str) -> str:
        """Return the VM that leads ``service`` now; empty if that is unknown."""
        state = self.present[service]
        return next(filter(None, state.leaders), "") if state.state is not State.UNKNOWN else ""


def _rows_of(requests: ClientRequests) -> Iterator[tuple[int, float, float, bool]]:
    columns = requests.client, requests.sent_s, requests.ended_s, requests.answered
    return zip(*(column.tolist() for column in columns), strict=True)
