"""Invariant for black boxes: their rows are true, and each dead host has one on record."""

from __future__ import annotations

import math
from collections.abc import Iterator

from cluster.roles.agent.agent import Agent
from cluster.roles.agent.black_boxes.recorder import Recorder
from cluster.roles.vrm.availability.black_box_log import KEPT
from cluster.roles.vrm.availability.black_boxes import LostBlackBoxes
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.telemetry.black_boxes.journal import Source, copies_in
from cluster.telemetry.black_boxes.rows import Document, row_at
from fusion.vms.states import vm_id

#: Heartbeat intervals between two checks, each of another host.
EVERY = 20

#: Hosts that are checked at the end.
AT_THE_END = 16


class BlackBoxes(Invariant):
    """The row that a reader derives for the present has the load, VMs and leases of its host.

    A failover from a dead host is named by a stored loss of that host.
    """

    name = "black boxes match their hosts"

    def __init__(self) -> None:
        self._intervals = 0

    def check(self, scene: Scene, report: Report) -> None:
        if scene.regular:
            self._intervals += 1
            turn, rest = divmod(self._intervals, EVERY)
            if not rest:
                self._check_host(turn % len(scene.names), scene, report)

    def finish(self, scene: Scene, report: Report) -> None:
        for row in range(0, len(scene.names), math.ceil(len(scene.names) / AT_THE_END) or 1):
            self._check_host(row, scene, report)
        if scene.facts is None:
            return
        log = scene.facts.part(LostBlackBoxes).log
        for failover in scene.facts.failovers():
            host = failover.from_host.name
            losses = [box.copy.loss for box in log.of(host)]
            named = any(failover.number in loss.failovers for loss in losses)
            # Only an incarnation that is on record has a box, and old losses are removed.
            expected = (
                failover.cause is FailoverCause.DEAD and failover.incarnation and len(losses) < KEPT
            )
            if expected and not named:
                report(host, text=f"failover {failover.number} from {host} has no black box")

    def _check_host(self, row: int, scene: Scene, report: Report) -> None:
        host = scene.names[row]
        agent = scene.world.agent(host) if scene.answers[row] else None
        # The recorder would enter revised copies now, and a check must change nothing.
        if agent is None or host not in agent.powered or agent.copies.revised:
            return
        process = scene.world.supply.process(host)
        assert process is not None
        now_s = process.clock.now()  # clocks of machines differ
        journal = agent.services.part(Recorder).journal(now_s)
        boxes = {one.incarnation: one for one in copies_in(journal, (host,), Source.HOST)}
        box = boxes.get(agent.powered[host])
        skipped_s, wrong = process.clock.skipped_s, ["no row"]
        if box is not None:
            wrong = [*_differences(row_at(box.journal, now_s + skipped_s), host, agent, skipped_s)]
        if wrong:
            report(host, text=f"the black box of {host} has {wrong[0]}")


def _differences(found: Document, host: str, agent: Agent, skipped_s: float) -> Iterator[str]:
    """Yield the differences between a row and its host."""
    _, hosts, vms = agent.view
    row = hosts.names.index(host)
    for key, column in (
        ("cpu_used_mhz", hosts.cpu_used_mhz),
        ("cpu_demand_mhz", hosts.cpu_demand_mhz),
    ):
        if not math.isclose(found[key], column[row], rel_tol=1e-6, abs_tol=0.1):
            yield f"{key} {found[key]}, not {column[row]:.1f}"
    shown = {vm["id"]: vm for vm in found["vms"]}
    for place in range(hosts.first_vm[row], hosts.first_vm[row + 1]):
        number = int(vms.number[place])
        vm, copy = shown.pop(vm_id(number), None), agent.copies.get(host, number)
        if vm is None or vm["state"] != vms.state_of(place):
            yield f"another state of {vm_id(number)} than {vms.state_of(place)}"
        elif copy is not None and vm["state"] != "stopped":
            if vm["epoch"] != copy.epoch:
                yield f"epoch {vm['epoch']} of {vm['id']}, not {copy.epoch}"
            # Pairs extend leases between renewals too, which the box has only with the next one.
            for array, until_s in vm["leases_until_s"].items():
                if until_s > copy.until_s.get(array, -math.inf) + skipped_s:
                    yield f"a lease of {vm['id']} on {array} that lasts too long"
    for identity in shown:
        yield f"{identity}, which is gone"
