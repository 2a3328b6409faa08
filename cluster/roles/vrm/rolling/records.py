"""Durable records of rolling maintenance: its progress, and its figures so far."""

from __future__ import annotations

from cluster.roles.vrm import messages
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.rolling import Rolling
from cluster.roles.vrm.inventory.migration_log import MOVED
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.pauses import highest_throttle, paused_s
from cluster.rpc.rolling import ROLL, duration_s, entity_of, highest
from cluster.rpc.v1 import rolling_pb2 as pb
from cluster.runtime.quiet import SkipConditions

#: Number of ended rolls that are kept.
KEPT = 100

#: Figure in which the time of each phase counts.
_FIGURES = {
    pb.ROLL_PHASE_WAITING: "wait_s",
    pb.ROLL_PHASE_EVACUATING: "evacuation_s",
    pb.ROLL_PHASE_WORKING: "work_s",
    pb.ROLL_PHASE_BOOTING: "boot_s",
    pb.ROLL_PHASE_RETURNING: "return_s",
    pb.ROLL_PHASE_PROTECTING: "wait_s",
}


class RollRecord:
    """A roll that is under way."""

    def __init__(self, core: Core, task: Task, message: pb.Roll) -> None:
        self._core = core
        self.task, self.message = task, message
        #: Parts of ``message``, which ``save`` stores; their fields are described in rolling.proto.
        self.order, self.turns, self.state = message.order, message.turns, message.state
        self.clusters = {core.inventory.recorded_host(it.host).spec.cluster for it in self.turns}
        #: Forecast duration of each turn, by which the progress of the task is weighted.
        self._expected_s = [duration_s(turn) for turn in message.plan.turns]

    @property
    def turn(self) -> pb.HostTurn:
        return self.turns[self.state.turn]

    @property
    def host(self) -> Host:
        return self._core.inventory.recorded_host(self.turn.host)

    @property
    def work_left_s(self) -> float:
        """Time until the work on the present host is over; 0 in other phases."""
        if self.turn.phase != pb.ROLL_PHASE_WORKING:
            return 0.0
        uncounted_s = self._core.clock.now() - self.state.counted_s
        return max(self.order.work_s - self.turn.work_s - uncounted_s, 0.0)

    def save(self) -> None:
        self.message.task.CopyFrom(messages.task_answer(self.task))
        row = self.task.number, self.message.SerializeToString()
        self._core.store.write("REPLACE INTO rolls VALUES (?, ?)", row)

    def unprotected(self) -> list[Vm]:
        """Return the running VMs that have lost their standbys during this turn."""
        vms = filter(None, map(self._core.inventory.vms.get, self.state.protected_vms))
        return [vm for vm in vms if vm.works and vm.spec.fault_tolerance and not vm.protected]

    def count_time(self) -> None:
        """Add the time since the last call to the figures, and publish the progress."""
        turn, state, now_s = self.turn, self.state, self._core.clock.now()
        lasted_s, state.counted_s = max(now_s - state.counted_s, 0.0), now_s
        only_exits = turn.phase == pb.ROLL_PHASE_RETURNING and not self.order.bring_back
        if figure := _FIGURES.get(pb.ROLL_PHASE_BOOTING if only_exits else turn.phase):
            setattr(turn, figure, getattr(turn, figure) + lasted_s)
            if (late_s := turn.work_s - self.order.work_s) > 0:  # the reboot has to wait
                turn.work_s, turn.wait_s = self.order.work_s, turn.wait_s + late_s
            turn.without_reserve_s += lasted_s * state.without_reserve
            turn.unprotected_s += lasted_s * state.unprotected
        expected_s = self._expected_s
        done_s = sum(expected_s[: state.turn]) + min(duration_s(turn), expected_s[state.turn])
        self._core.tasks.progress(self.task, min(done_s / (sum(expected_s) or 1.0), 0.99))

    def note_risks(self, *, without_reserve: bool) -> None:
        """Note the risks that hold from now on."""
        self.count_time()
        state, risks = self.state, (without_reserve, bool(self.unprotected()))
        if risks != (state.without_reserve, state.unprotected):
            state.without_reserve, state.unprotected = risks
            self.save()

    def count_moves(self, *, is_last: bool = False) -> None:
        """Take the figures of the migrations and takeovers of this turn.

        At the ``is_last`` count, the pause of a migration that is in its hand-over stays unknown.
        """
        turn, host, since_s = self.turn, self.host, self.state.evacuated_s
        if not pb.ROLL_PHASE_EVACUATING <= turn.phase <= pb.ROLL_PHASE_RETURNING:
            return
        ours = [
            each
            for each in self._core.migrations.all()
            if each.started_s >= since_s and host in (each.source, each.destination)
        ]
        # A source that is lost reports no more, also if the VRM has yet to end its migrations.
        final = [it for it in ours if it.ended or (is_last and not it.source.reachable)]
        over = [it.progress for it in ours if it in final or (is_last and not it.task.cancellable)]
        pairs = [it for it in self._core.pairs.all() if it.left is host and it.left_s >= since_s]
        pauses_s = [*map(paused_s, over), *(pair.left_paused_s for pair in pairs)]
        shares = [
            highest_throttle(it.progress) if it in final else it.progress.throttle_share
            for it in ours
        ]
        turn.migrations = sum(each.state == MOVED for each in ours)
        turn.longest_pause_s = highest([turn.longest_pause_s, *pauses_s])
        turn.throttle_share = highest(shares)


class RollLog(Rolling):
    """All rolls that are kept."""

    def __init__(self, core: Core) -> None:
        self._core = core
        rows = core.store.read("SELECT number, roll FROM rolls ORDER BY number")
        #: Ended and running rolls, by the numbers of their tasks.
        self._messages = {number: pb.Roll.FromString(data) for number, data in rows}
        self.under_way: dict[Task, RollRecord] = {}
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        for record in self.under_way.values():
            if left_s := record.work_left_s:
                conditions.expect("a host is being worked on", left_s, record.task)

    def add(self, order: pb.RollOrder, plan: pb.RollPlan) -> RollRecord:
        core, hosts = self._core, entity_of(order)
        turns = [pb.HostTurn(host=turn.host, cluster=turn.cluster) for turn in plan.turns]
        with core.store.transaction():
            task = core.tasks.open(ROLL, hosts, hosts, order.request_id)
            self._messages[task.number] = pb.Roll(order=order, plan=plan, turns=turns)
            record = self.open(task)
            record.save()
            ended = [number for number, it in self._messages.items() if it.task.ended_s >= 0]
            for number in ended[:-KEPT]:
                del self._messages[number]
                core.store.write("DELETE FROM rolls WHERE number = ?", (number,))
        return record

    def open(self, task: Task) -> RollRecord:
        self.under_way[task] = RollRecord(self._core, task, self._messages[task.number])
        return self.under_way[task]

    def is_under_way(self, cluster: str) -> bool:
        return any(cluster in record.clusters for record in self.under_way.values())

    def all(self) -> list[pb.Roll]:
        """Return all rolls with their present tasks, the oldest first."""
        for task, record in self.under_way.items():
            record.message.task.CopyFrom(messages.task_answer(task))
        return list(self._messages.values())
