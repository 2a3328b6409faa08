"""The service that agents call: registrations and heartbeats."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass
from itertools import repeat

from cluster.roles.vrm.agents.host_notices import HostNotices
from cluster.roles.vrm.agents.reports import Reports, check_columns, check_report
from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.agents.storage_alarms import StorageAlarms
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.columns import check_lengths, check_numbers
from cluster.rpc.errors import unary
from cluster.rpc.v1 import registry_pb2, registry_pb2_grpc
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.vrm import Lateness
from fusion.hosts.message_order import MessageOrder, Position, order
from fusion.hosts.states import HostEvent, HostState
from fusion.policy.availability.detector import Detector

log = Logger(__name__)

#: States of a host that does not report.
_LOST = (HostState.DISCONNECTED, HostState.ISOLATED, HostState.FAULTY)


@dataclass(eq=False)
class Registry(registry_pb2_grpc.RegistryServicer):
    """Applies registrations and reports of agents to the inventory.

    ``lost`` is called with a host that has a new incarnation, and ``ready`` with one that has
    become usable.
    """

    core: Core
    _: KW_ONLY
    reports: Reports
    copies: StaleCopies
    notices: HostNotices
    detector: Detector
    lateness: Lateness
    network_revision: Callable[[], int]
    network_applied: Callable[[Iterable[str], int], None]
    ports_counted: Callable[[registry_pb2.PortRows], None]
    lost: Callable[[Host], None]
    ready: Callable[[Host], None]

    def __post_init__(self) -> None:
        self._storage_alarms = StorageAlarms(self.core)
        self._plain_reply = registry_pb2.ReportReply(vrm_generation=self.core.generation)
        self.reports_total = 0

    @unary
    async def Register(self, request: registry_pb2.RegisterRequest) -> registry_pb2.RegisterReply:
        check_columns(len(request.hosts), request.vms)
        check_lengths(len(request.vms.vm_number), request.vms.epoch)
        check_numbers("sequence", [request.sequence])
        check_numbers("hosts.incarnation", [entry.incarnation for entry in request.hosts])
        hosts = [self.core.inventory.recorded_host(entry.spec.name) for entry in request.hosts]
        with self.core.store.transaction():
            session = self.core.store.raise_counter("session")
            registered: list[Host | None] = []
            for host, entry in zip(hosts, request.hosts, strict=True):
                position = entry.incarnation, request.sequence
                ended = host.removed or entry.incarnation <= host.ended
                if ended or position <= (host.incarnation, host.sequence):
                    log.warning("ignored an old registration", host=host.name)
                    registered.append(None)
                    continue
                self._begin_session(host, entry.incarnation, session, request.sequence)
                self.core.inventory.host_states.set_endpoint(
                    host, request.address, request.metrics_url, request.pid
                )
                registered.append(host)
            self.copies.detect(registered, request.vms)
            self.reports.apply_uptimes(registered, request.vms)
            initialising = [host for host in registered if host is not None and not host.reachable]
            self.reports.apply_vms(registered, request.vms, incomplete=initialising)
        for ready in [host for host in registered if host is not None and host.reachable]:
            self.ready(ready)
        return registry_pb2.RegisterReply(
            vrm_generation=self.core.generation,
            heartbeat_interval_s=self.core.interval_s,
            session=session,
            network_revision=self.network_revision(),
        )

    def _begin_session(self, host: Host, incarnation: int, session: int, sequence: int) -> None:
        """Begin a session with ``host``.

        A new incarnation is ready at once. Otherwise requests of an earlier session may still be
        under way, and the agent executes them until it has received the new session, as its first
        report in it shows. Until then the host is initialising, and may start VMs that the
        registration does not have.
        """
        state, powered_on = host.state, incarnation > host.incarnation
        first = powered_on or not host.address  # this incarnation has received no requests
        if state is HostState.POWERED_OFF:
            self.core.inventory.host_states.set_switched_off(
                host, off=False
            )  # powered on from outside
        if powered_on:
            self.core.inventory.host_states.set_incarnation(host, incarnation)
            self.lost(host)
        host.session, host.sequence = session, sequence
        self.core.inventory.host_states.apply_event(host, HostEvent.REGISTERED)
        self.reports.note_registration(host)
        self.detector.watch(host.row, self.core.clock.now())
        if host.state is HostState.INITIALISING and first:
            self._admit(host)
        if first:
            message = f"host {host.name} started and registered"
            self.core.events.emit_about(host, Severity.INFO, "host.registered", message)
        elif state in _LOST:
            message = f"host {host.name} was {state} and is reporting again"
            self.core.events.emit_about(host, Severity.INFO, "host.reconnected", message)

    @unary
    async def Report(self, request: registry_pb2.ReportRequest) -> registry_pb2.ReportReply:
        if request.network_revision:
            self.network_applied(request.host, request.network_revision)
        if request.HasField("ports"):
            self.ports_counted(request.ports)
        if request.HasField("disks"):
            self.core.inventory.disk_use.apply(request.disks)
            self._storage_alarms.apply(request.disks.arrays)
        gaps_s = self.reports.apply_repeated(request)
        if gaps_s is None:
            return self._apply_report(request)
        self.reports_total += 1
        self.lateness.observe(gaps_s, self.core.interval_s)
        self._plain_reply.network_revision = self.network_revision()
        return self._plain_reply

    def _apply_report(self, request: registry_pb2.ReportRequest) -> registry_pb2.ReportReply:
        """Apply a report that differs from the last one of its hosts."""
        check_report(request)
        self.reports_total += 1
        reporting: list[Host | None] = []
        unregistered: list[str] = []
        initialised: list[Host] = []
        sequence = request.sequence
        with self.core.store.transaction():
            for name, incarnation, session in zip(
                request.host, request.incarnation, request.session, strict=True
            ):
                host = self.core.inventory.known_host(name)
                given = Position(incarnation, session, sequence)
                which = order(host.position, given) if host is not None else MessageOrder.UNKNOWN
                if host is None or which is not MessageOrder.NEW:
                    reporting.append(None)
                    if which is MessageOrder.UNKNOWN:
                        unregistered.append(name)
                    continue
                host.sequence = sequence
                reporting.append(host)
                if host.state is HostState.INITIALISING:
                    initialised.append(host)
            gaps_s = self.reports.apply_hosts(reporting, request)
            self.lateness.observe(gaps_s, self.core.interval_s)
            for host in initialised:
                self._admit(host)
            vms = self.reports.apply_vms(reporting, request.vms)
            self.notices.apply(reporting, request)
        self.reports.cache(reporting, vms, request)
        for host, digest in zip(reporting, request.volume_digest or repeat(0), strict=False):
            if host is not None:
                self.core.hooks.volumes_reported(host, digest)
        for host in initialised:
            self.ready(host)
        return registry_pb2.ReportReply(
            vrm_generation=self.core.generation,
            unregistered=unregistered,
            network_revision=self.network_revision(),
        )

    def _admit(self, host: Host) -> None:
        """Put an initialising host into use, or into maintenance."""
        self.core.inventory.host_states.apply_event(host, HostEvent.READY)
        if host.maintenance:
            self.core.inventory.host_states.apply_event(host, HostEvent.ENTERED_MAINTENANCE)
