"""Metrics of the shared volumes of an array."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from fusion.storage.reservations import ReservationType
from fusion.storage.shared_volumes import SharedVolume


@dataclass(frozen=True, slots=True)
class SharedView:
    """Shared volumes of an array at one instant."""

    attachments: int = 0
    registrations: int = 0
    reservations: tuple[ReservationType, ...] = ()
    conflicts: int = 0

    @staticmethod
    def of(volumes: Iterable[SharedVolume], conflicts: int) -> SharedView:
        """Return the view of ``volumes``; safe in any thread."""
        found = list(volumes)
        states = [each.reservation for each in found]
        return SharedView(
            attachments=sum(len(each.members) for each in found),
            registrations=sum(len(each.keys) for each in states),
            reservations=tuple(each.type for each in states if each.type is not None),
            conflicts=conflicts,
        )

    def metrics(self, labels: Mapping[str, str]) -> Iterator[Metric]:
        names, values = list(labels), list(labels.values())
        for name, text, value in (
            ("shared_attachments", "Shared volume attachments", self.attachments),
            (
                "registrations",
                "Keys that VMs have registered on shared volumes",
                self.registrations,
            ),
        ):
            gauge = GaugeMetricFamily(f"fusion_array_{name}", text, labels=names)
            gauge.add_metric(values, value)
            yield gauge
        text = "Reserved shared volumes, by reservation type"
        reserved = GaugeMetricFamily("fusion_array_reservations", text, labels=[*names, "type"])
        for kind in ReservationType:
            reserved.add_metric([*values, kind.value], self.reservations.count(kind))
        yield reserved
        text = "Writes, reads and reservation commands rejected because of a reservation"
        conflicts = CounterMetricFamily("fusion_array_reservation_conflicts", text, labels=names)
        conflicts.add_metric(values, self.conflicts)
        yield conflicts
