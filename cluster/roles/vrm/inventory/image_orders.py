"""Records of orders to hibernate VMs and to wake them, with the epochs at which they can end."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from cluster.roles.vrm.inventory.history import NOT_YET, UNDER_WAY, WAITING, History, VmRecord
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Task, Tasks

#: Kinds of their tasks.
HIBERNATE, WAKE = "vm.hibernate", "vm.wake"

HIBERNATED = "hibernated"
AWAKE = "awake"
FAILED = "failed"
CANCELLED = "cancelled"


class OrderCause(StrEnum):
    """Origin of an order: an operator, the plan of the VM, or a request of a client."""

    COMMAND = ""
    SCHEDULE = "schedule"
    IDLE = "idle"
    REQUEST = "request"

    @property
    def planned(self) -> bool:
        """Return whether the events of its group report it, not events of its own."""
        return self in (OrderCause.SCHEDULE, OrderCause.IDLE)


@dataclass(slots=True, eq=False)
class ImageOrder(VmRecord):
    """One order. Before it, the VM has ``epoch``: that of its copy on ``host``, or of its image.

    After it, the VM has ``epoch_after``: that of its image, or of its copy on ``host``. A host that
    takes back a VM that was to hibernate has it at ``epoch_back``. A wake that waits has no host.
    """

    wakes: bool
    host: Host | None
    began_s: float
    incarnation: int = 0
    epoch: int = 0
    epoch_after: int = 0
    epoch_back: int = 0
    ended_s: float = NOT_YET
    cause: OrderCause = OrderCause.COMMAND

    @property
    def id(self) -> str:
        """Its name in requests to agents."""
        return f"o-{self.number}"

    @property
    def place(self) -> Host:
        """Host of an order that is under way, which always has one."""
        assert self.host is not None
        return self.host

    @property
    def host_lost(self) -> bool:
        """Whether the VRM has found all VMs of its host lost."""
        return self.place.has_lost(self.incarnation)


def image_task(vm: Vm) -> Task | None:
    """Return the task that hibernates or wakes ``vm``, if one does."""
    task = vm.holds.holder(Hold.PLACE)
    return task if task is not None and task.kind in (HIBERNATE, WAKE) else None


class ImageOrderLog(History[ImageOrder, str]):
    """All orders; ``totals`` counts them by state."""

    record_class = ImageOrder
    table = "image_orders"
    counter = "image-order"
    kind = HIBERNATE
    hosts = ("host",)

    def __init__(self, store: VrmStore, inventory: Inventory, tasks: Tasks) -> None:
        self._hibernations: dict[int, ImageOrder] = {}  # the last of each VM, by its number
        super().__init__(store, inventory, tasks, (HIBERNATED, AWAKE, FAILED, CANCELLED))

    def add(self, vm: Vm, task: Task, *, wakes: bool, cause: OrderCause) -> ImageOrder:
        """Add an order, which waits for its host and its epochs."""
        order = ImageOrder(
            number=self._store.raise_counter(self.counter),
            vm=vm,
            task=task,
            outcome=WAITING,
            wakes=wakes,
            host=None,
            began_s=self._clock.now(),
            cause=cause,
        )
        self._add(order)
        vm.holds.take(task, Hold.PLACE)
        return order

    def begin(self, order: ImageOrder, host: Host, epochs: tuple[int, int]) -> None:
        """Record the host and the epochs of an order, before any request is sent."""
        order.host, order.incarnation = host, host.incarnation
        order.epoch = order.vm.image_epoch if order.wakes else order.vm.epoch
        order.epoch_after, order.epoch_back = epochs
        order.outcome = UNDER_WAY
        self._table.put(order)

    def end(self, order: ImageOrder, state: str, reason: str = "") -> None:
        """Record the outcome."""
        order.ended_s = self._clock.now()
        self._end(order, f"{state}: {reason}" if reason else state, state)
        order.vm.holds.drop(order.task)
        if state == HIBERNATED:
            self._hibernations[order.vm.number] = order

    def active_on(self, host: Host) -> list[ImageOrder]:
        """Return the orders that are under way on ``host``."""
        return [order for order in self.under_way() if order.host is host]

    def wake_to(self, vm: Vm, epoch: int) -> ImageOrder | None:
        """Return the order whose host was to have ``vm`` at ``epoch``, if it is on record."""
        wakes = (order for order in self.later_than(0, vm) if order.wakes)
        return next((order for order in wakes if order.epoch_after == epoch), None)

    def last_hibernation(self, vm: Vm) -> ImageOrder | None:
        """Return the order that made the present image of ``vm``, if an order did."""
        order = self._hibernations.get(vm.number)
        return order if order is not None and order.epoch_after == vm.image_epoch else None

    def _remember(self, record: ImageOrder) -> None:
        super()._remember(record)
        if record.state == HIBERNATED:
            self._hibernations[record.vm.number] = record

    def _is_needed(self, record: ImageOrder) -> bool:
        """Return whether ``record`` has the reason for which a VM is hibernated."""
        return not record.vm.deleted and self.last_hibernation(record.vm) is record

    def _forget(self, record: ImageOrder) -> None:
        super()._forget(record)
        if self._hibernations.get(record.vm.number) is record:
            del self._hibernations[record.vm.number]
