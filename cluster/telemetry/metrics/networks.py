"""Prometheus metrics of the distributed switch on the hosts of a process."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np
from prometheus_client.core import Metric, Sample
from prometheus_client.registry import Collector

from cluster.telemetry.metrics.exposition import LabelSet
from fusion.arrays import Floats, Ints
from fusion.fleet.view import FleetView
from fusion.networks.port_totals import ports_of
from fusion.networks.switching.trace import Reason
from fusion.spec import HostSpec
from fusion.vms.states import vm_id

#: Number of a VM, its network card, and the reason.
_Refusal = tuple[int, int, str]


@dataclass(frozen=True, slots=True)
class NetworkView:
    """The switch at one instant; immutable once it is published."""

    revision: int = 0
    latest: int = 0
    keys: Ints = field(default_factory=lambda: np.zeros(0, np.int64))  # of ports with traffic
    totals: Floats = field(default_factory=lambda: np.zeros((5, 0)))  # as in ``PortTotals``
    refused: Mapping[_Refusal, int] = field(default_factory=dict)
    #: Yields host, network card, and bits sent, received and possible per second.
    uplinks: Callable[[], Iterable[tuple[str, str, Sequence[float]]]] = tuple
    #: Each host, with the values of ``_DOM0_SERIES``.
    dom0: Sequence[tuple[str, float, float, float]] = ()


#: Metrics of ports, in the order of the columns of ``PortTotals``.
_PORT_SERIES = (
    ("fusion_port_sent_bytes_total", "Bytes sent by the VM since it was created"),
    ("fusion_port_received_bytes_total", "Bytes received by the VM since it was created"),
    ("fusion_port_sent_packets_total", "Packets sent by the VM since it was created"),
    ("fusion_port_received_packets_total", "Packets received by the VM since it was created"),
    ("fusion_port_dropped_packets_total", "Packets that exceeded the port's bandwidth"),
)
_REFUSED = "fusion_port_refused_requests_total"

#: Reasons that the settings of a port cause. Every VM has their series.
_USUAL_REASONS = (Reason.RULE.value, Reason.PORT_DOWN.value, Reason.OTHER_VLAN.value)

_DOM0_SERIES = (
    ("fusion_host_dom0_demand_cores", "Dom0's total CPU demand, in cores"),
    ("fusion_host_dom0_capacity_cores", "Cores available to Dom0"),
    (
        "fusion_host_dom0_compression_cores",
        "Part of Dom0's demand that comes from compressing memory for migrations, snapshots and "
        "hibernation",
    ),
)

#: Metrics of uplinks, and their values from the bits sent, received and possible per second.
_UPLINK_SERIES: tuple[tuple[str, str, Callable[[float, float, float], float]], ...] = (
    ("fusion_uplink_up", "1 if the uplink is up, otherwise 0", lambda *load: float(load[2] > 0)),
    (
        "fusion_uplink_sent_bytes_per_second",
        "The uplink's current send rate, per emulated second",
        lambda *load: load[0] / 8,
    ),
    (
        "fusion_uplink_received_bytes_per_second",
        "The uplink's current receive rate, per emulated second",
        lambda *load: load[1] / 8,
    ),
    (
        "fusion_uplink_capacity_bytes_per_second",
        "The uplink's current capacity in each direction, per emulated second",
        lambda *load: load[2] / 8,
    ),
)


class NetworkMetrics(Collector):
    """Renders the switch from the view that ``view`` returns, and ports with the VMs of ``fleet``.

    Scrapes run in their own threads. ``group_of`` returns the port group of a VM's network card,
    and may be called from any of them.
    """

    def __init__(
        self,
        datacenter: str,
        hosts: Sequence[HostSpec],
        view: Callable[[], NetworkView],
        fleet: Callable[[], FleetView],
        group_of: Callable[[int, int], str],
    ) -> None:
        self._view = view
        self._fleet = fleet
        self._group_of = group_of
        self._hosts = {
            host.name: LabelSet(
                {"datacenter": datacenter, "cluster": host.cluster, "host": host.name}
            )
            for host in hosts
        }
        self._ports: dict[tuple[str, str, int, int, str], LabelSet] = {}  # those of the last scrape
        self._reasons: dict[tuple[str, str], LabelSet] = {}  # likewise, by port and reason
        self._scraped: set[_Refusal] | None = None  # None before the first scrape

    def collect(self) -> Iterator[Metric]:
        view = self._view()
        for name, documentation, revision in (
            ("revision", "Configuration revision that the host is using", view.revision),
            ("latest_revision", "Highest revision that the host has been notified of", view.latest),
        ):
            samples = [(labels, float(revision)) for labels in self._hosts.values()]
            yield _metric(f"fusion_host_network_{name}", documentation, samples)
        uplinks = [
            (LabelSet({**self._hosts[host], "nic": nic}), load)
            for host, nic, load in view.uplinks()
        ]
        for name, documentation, figure in _UPLINK_SERIES:
            yield _metric(
                name, documentation, [(labels, figure(*load)) for labels, load in uplinks]
            )
        for place, (name, documentation) in enumerate(_DOM0_SERIES):
            samples = [(self._hosts[host], cores[place]) for host, *cores in view.dom0]
            yield _metric(name, documentation, samples)
        yield from self._of_ports(view)

    def _of_ports(self, view: NetworkView) -> Iterator[Metric]:
        """Yield the counters of the ports whose VMs are on these hosts."""
        fleet = self._fleet()
        places = {
            vm: (fleet.hosts.names[host], name)
            for vm, host, name in zip(
                fleet.vms.number.tolist(), fleet.vms.host_row.tolist(), fleet.vms.names, strict=True
            )
        }
        before, self._ports = self._ports, {}

        def labels_of(vm: int, vnic: int) -> LabelSet | None:
            if vm not in places:
                return None
            key = *places[vm], vm, vnic, self._group_of(vm, vnic)
            labels = self._ports[key] = before.get(key) or self._labels(*key)
            return labels

        vms, vnics = (column.tolist() for column in ports_of(view.keys))
        labels = [labels_of(vm, vnic) for vm, vnic in zip(vms, vnics, strict=True)]
        for (name, documentation), totals in zip(_PORT_SERIES, view.totals.tolist(), strict=True):
            yield _metric(name, documentation, _present(zip(labels, totals, strict=True)))
        refused, known, self._reasons = [], self._reasons, {}
        for (vm, vnic, reason), requests in self._refused_from_zero(view, places).items():
            if port := labels_of(vm, vnic):
                key = port.text, reason
                own = self._reasons[key] = known.get(key) or LabelSet({**port, "reason": reason})
                refused.append((own, float(requests)))
        yield _metric(_REFUSED, "Requests to the port that the switch blocked", refused)

    def _refused_from_zero(self, view: NetworkView, vms: Collection[int]) -> dict[_Refusal, int]:
        """Return the refused requests of ``vms``, with 0 for a series that the last scrape lacked.

        Prometheus sees an increase only between two samples. A series for every reason and network
        card would double the size of a scrape, so rare ones show their count one scrape late.
        """
        counts = {(vm, 0, reason): 0 for vm in vms for reason in _USUAL_REASONS}
        counts |= {key: count for key, count in view.refused.items() if key[0] in vms}
        scraped, self._scraped = self._scraped, set(counts)
        return counts if scraped is None else counts | dict.fromkeys(counts.keys() - scraped, 0)

    def _labels(self, host: str, vm_name: str, vm: int, vnic: int, group: str) -> LabelSet:
        return LabelSet(
            {
                **self._hosts[host],
                "vm": vm_id(vm),
                "vm_name": vm_name,
                "port": f"{vm_name}.{vnic}",
                "port_group": group,
            }
        )


def _present(samples: Iterable[tuple[LabelSet | None, float]]) -> list[tuple[LabelSet, float]]:
    """Return the samples that have labels."""
    return [(labels, value) for labels, value in samples if labels is not None]


def _metric(name: str, documentation: str, samples: Iterable[tuple[LabelSet, float]]) -> Metric:
    counter = name.endswith("_total")
    family = Metric(name.removesuffix("_total"), documentation, "counter" if counter else "gauge")
    family.samples = [Sample(name, labels, value) for labels, value in samples]
    return family
