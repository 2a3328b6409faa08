"""Metrics of a storage array."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import StrEnum

from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    Metric,
    SummaryMetricFamily,
)
from prometheus_client.registry import Collector

from cluster.telemetry.metrics.shared_volumes import SharedView
from fusion.storage.datastores import DatastoreUse
from fusion.storage.image_use import DatastoreImages
from fusion.storage.load_datastores import DatastoreLoad


class Operation(StrEnum):
    """Operation of an array."""

    READ = "read"
    WRITE = "write"
    OPEN = "open"
    RENEW = "renew"
    FENCE = "fence"
    HAND_OVER = "hand-over"
    READ_EPOCHS = "read-epochs"
    CREATE = "create"  # of a volume
    DELETE = "delete"
    WRITE_IMAGE = "write-image"  # parts of the memory of a VM
    READ_IMAGE = "read-image"
    SNAPSHOT = "snapshot"  # taken, deleted or restored
    CLONE = "clone"
    ATTACH = "attach"  # a volume to a VM, or detach it
    RESERVE = "reserve"  # any reservation command


class OperationCounts:
    """Counters that only grow; the array's loop writes them, and scrapes read them."""

    def __init__(self) -> None:
        self.total = dict.fromkeys(Operation, 0)

    def count(self, operation: Operation, times: int = 1) -> None:
        self.total[operation] += times


@dataclass(frozen=True, slots=True)
class GuestView:
    """Disk loads of guests at one instant: on each datastore, wanted and served."""

    wanted: tuple[DatastoreLoad, ...] = ()
    served: tuple[DatastoreLoad, ...] = ()
    wait_s: float = 0.0  # mean wait of an operation for a channel
    channels: float = 0.0  # in use on average


@dataclass(frozen=True, slots=True)
class ArrayView:
    """An array at one instant; ``wait_s`` and ``service_s`` are totals over all ``served``."""

    datastores: tuple[DatastoreUse, ...]
    operations: dict[Operation, int]
    served: int
    wait_s: float
    service_s: float
    refused: int
    channels: int
    busy: int  # channels in use at this instant
    images: tuple[DatastoreImages, ...] = ()
    guests: GuestView = GuestView()
    shared: SharedView = field(default_factory=SharedView)


class ArrayMetrics(Collector):
    """Renders the view that ``view`` returns, if there is one; safe in any thread."""

    def __init__(self, datacenter: str, array: str, view: Callable[[], ArrayView | None]) -> None:
        self._labels = {"datacenter": datacenter, "array": array}
        self._view = view

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        view = self._view()
        if view is None:
            return
        yield from self._datastores(view.datastores)
        yield from self._images(view.images)
        yield from self._guests(view.guests)
        yield from view.shared.metrics(self._labels)
        operations = CounterMetricFamily(
            "fusion_array_operations",
            "Operations requested from the array",
            labels=[*self._labels, "kind"],
        )
        for kind, count in view.operations.items():
            operations.add_metric([*self._labels.values(), kind.value], count)
        yield operations
        yield self._summary(
            "fusion_array_wait_seconds",
            "Time that reads and writes waited for a channel (emulated seconds)",
            view.served,
            view.wait_s,
        )
        yield self._summary(
            "fusion_array_service_seconds",
            "Time that reads and writes occupied a channel (emulated seconds)",
            view.served,
            view.service_s,
        )
        refused = CounterMetricFamily(
            "fusion_array_refused",
            "Writes, opens, renewals and handovers refused because their epoch is fenced",
            labels=list(self._labels),
        )
        refused.add_metric(list(self._labels.values()), view.refused)
        yield refused
        yield self._gauge(
            "fusion_array_channels",
            "Reads and writes that the array can serve concurrently",
            view.channels,
        )
        yield self._gauge(
            "fusion_array_utilisation_ratio",
            "Share of the array's channels that are busy",
            min((view.busy + view.guests.channels) / view.channels, 1.0),
        )

    def _datastores(self, uses: tuple[DatastoreUse, ...]) -> Iterator[Metric]:
        columns: tuple[tuple[str, str, Callable[[DatastoreUse], int]], ...] = (
            ("capacity_bytes", "Datastore capacity", lambda use: use.capacity_bytes),
            (
                "allocated_bytes",
                "Space reserved by thick volumes and swap files, or written by thin volumes",
                lambda use: use.allocated_bytes,
            ),
            (
                "provisioned_bytes",
                "Total size of all volumes; if this exceeds the capacity, the datastore is "
                "overcommitted",
                lambda use: use.provisioned_bytes,
            ),
            (
                "swap_bytes",
                "Allocated space used by VM swap files",
                lambda use: use.swap_bytes,
            ),
            ("volumes", "Volumes on the datastore", lambda use: use.volumes),
        )
        for name, documentation, value in columns:
            family = GaugeMetricFamily(
                f"fusion_datastore_{name}", documentation, labels=[*self._labels, "datastore"]
            )
            for use in uses:
                family.add_metric([*self._labels.values(), use.name], value(use))
            yield family

    def _images(self, images: tuple[DatastoreImages, ...]) -> Iterator[Metric]:
        columns: tuple[tuple[str, str, Callable[[DatastoreImages], int]], ...] = (
            ("snapshots", "Volumes frozen by snapshots", lambda use: use.snapshots),
            (
                "snapshot_bytes",
                "Allocated space used only by snapshots",
                lambda use: use.snapshot_bytes,
            ),
            ("memory_images", "VM memory images", lambda use: use.memory_images),
            (
                "memory_image_bytes",
                "Allocated space used by memory images",
                lambda use: use.memory_image_bytes,
            ),
            (
                "clones",
                "Linked clone volumes whose images are on the datastore",
                lambda use: use.clones,
            ),
        )
        for name, documentation, value in columns:
            family = GaugeMetricFamily(
                f"fusion_datastore_{name}", documentation, labels=[*self._labels, "datastore"]
            )
            for use in images:
                family.add_metric([*self._labels.values(), use.name], value(use))
            yield family

    def _guests(self, guests: GuestView) -> Iterator[Metric]:
        for name, documentation, loads in (
            ("wanted", "IOPS that guests demand from the datastore", guests.wanted),
            ("served", "IOPS that the datastore serves to guests", guests.served),
        ):
            family = GaugeMetricFamily(
                f"fusion_datastore_guest_{name}_iops",
                documentation,
                labels=[*self._labels, "datastore", "kind"],
            )
            for load in loads:
                for kind, rate in (("read", load.reads), ("write", load.writes)):
                    family.add_metric([*self._labels.values(), load.name, kind], rate)
            yield family
        yield self._gauge(
            "fusion_array_guest_wait_seconds",
            "Mean time that guest I/O waits for a channel (emulated seconds)",
            guests.wait_s,
        )

    def _gauge(self, name: str, documentation: str, value: float) -> Metric:
        family = GaugeMetricFamily(name, documentation, labels=list(self._labels))
        family.add_metric(list(self._labels.values()), value)
        return family

    def _summary(self, name: str, documentation: str, count: int, total: float) -> Metric:
        family = SummaryMetricFamily(name, documentation, labels=list(self._labels))
        family.add_metric(list(self._labels.values()), count_value=count, sum_value=total)
        return family
