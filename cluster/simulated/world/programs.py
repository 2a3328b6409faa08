"""Bridge between a simulated world and the real programs that run in its VMs.

The programs belong to the *supervisor*, a separate process (``cluster/programs``). It starts,
pauses and kills them, and impairs their networks and disks, according to what it is sent from here:

- the states of the guests, which each agent publishes over a ``FactFeed`` of its own;
- the active faults of the service network and of storage;
- the emulated time, and the VRM's list of VMs.

Real programs run in real time, while a simulated world would run as fast as it can. So a timer in
the world's loop fires every ``STEP_S`` of emulated time, and sleeps until the wall clock has caught
up. The same step sends what has changed, and carries out the requests of the supervisor.

Everything here runs in the thread of the world. Simulated code must not use real clocks or sockets,
and a guard enforces that. Callbacks from the world that need them use ``suspend_guard``.
"""

from __future__ import annotations

import math
import select
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from contextvars import Context
from dataclasses import asdict
from functools import partial
from pathlib import Path

from cluster.programs.client import SupervisorGone
from cluster.programs.data.seam import SupervisorData
from cluster.programs.feed import FactFeed
from cluster.programs.network.features import check_fault
from cluster.programs.overview import programs_in
from cluster.programs.pace import WallPace
from cluster.programs.process import SupervisorProcess
from cluster.roles.agent.agent import Agent
from cluster.simulated.time.guard import suspend_guard
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.program_lanes import WorldLanes
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.schedule import Fault
from fusion.programs.facts import ListedVm
from fusion.programs.published import Published
from fusion.settings.programs import RunningProgram
from fusion.vms.states import VmState

#: Emulated time between two steps. The world is never further ahead of the wall clock than this.
STEP_S = 0.004

#: Number of steps from one synchronisation with the supervisor to the next.
_STEPS_PER_SYNC = 10

#: Least emulated time between two lists of all VMs that are sent to the supervisor.
_INVENTORY_INTERVAL_S = 0.5


@contextmanager
def running_programs(
    world: SimulatedWorld, run_folder: Path, published: Sequence[Published] = ()
) -> Iterator[WorldPrograms]:
    """Start a supervisor, and run the programs of ``world`` within the block.

    Call ``check_programs`` first. Enter and leave the block while the world's loop is not running;
    the world may be launched already or not. Within the block, the world runs at the speed of the
    wall clock. The caller has to keep it running, since the programs do not wait for it.
    Raises ``Refused``.
    """
    with (
        closing(SupervisorProcess(world.datacenter, run_folder, published)) as supervisor,
        closing(WorldPrograms(world, supervisor)) as programs,
    ):
        yield programs


class WorldPrograms:
    """Keeps a supervisor up to date with a world, and the world at the pace of the wall clock.

    If the supervisor ends unexpectedly, the world fails with ``SupervisorGone``.
    """

    def __init__(self, world: SimulatedWorld, supervisor: SupervisorProcess) -> None:
        self.supervisor = supervisor
        self.client = supervisor.client
        self.pace = WallPace(world.loop.now_s)
        self._world = world
        self._is_closed = False
        self._steps = 0
        #: One feed for each living agent. The supervisor treats the hosts of a closed feed as dead.
        self._feeds: dict[SimulatedProcess, FactFeed] = {}
        #: Sends the faults of the service network.
        self._lanes = WorldLanes(world, supervisor)
        # The supervisor has these already, so only changes of them are sent.
        self._sent_faults: list[Fault] = []
        self._sent_inventory_version: object = None
        self._inventory_sent_s = -math.inf

        world.programs = self
        world.fault_proposed.follow(self._check_fault)
        self._send_time()
        self._hand_over_data_folders()
        self._send_inventory()
        world.closing.follow(self.close)
        self._connect_agents()
        self._schedule_step()

    def set_paused(self, paused: bool) -> None:
        """Stop all programs while the time of the world is paused, or let them continue."""
        if paused != self.pace.paused:
            self.pace.set_paused(paused, self._world.loop.now_s)
            self._send_time()

    def list_programs(self) -> list[RunningProgram]:
        """Ask the supervisor for its programs and their states."""
        with suspend_guard():
            return programs_in(self.client.status())

    def settle(self) -> None:
        """Send all changes, and wait until they apply to real packets, processes and disks."""
        with suspend_guard():
            self._send_faults()
            for feed in self._responsive_feeds():
                feed.publish()
            now_wall_s = self._now_on_wall_clock_s()
            self.supervisor.confirm_faults(now_wall_s)
            self.client.settle(now_wall_s)

    def close(self) -> None:
        """End the supervisor and all programs. Further calls have no effect."""
        if self._is_closed:
            return
        self._is_closed = True
        self._world.programs = None
        self._timer.cancel()
        self._world.supply.agent_started.unfollow(self._connect_agent)
        self._world.fault_proposed.unfollow(self._check_fault)
        self._lanes.close()
        # The supervisor ends before the feeds, or it would log the death of all hosts.
        self.supervisor.close()
        for feed in self._feeds.values():
            feed.close()

    def _hand_over_data_folders(self) -> None:
        """Let the supervisor carry out all orders about the data folders of programs.

        Orders that were given before the supervisor existed are carried out first.
        """
        data = self._world.program_data
        if data is None:
            return
        while data.missed:
            order = data.missed.pop(0)
            self.client.ask("data", **asdict(order))
        data.owner = SupervisorData(self.client, self._world.clock, suspend_guard)

    def _check_fault(self, fault: Fault) -> None:
        """Raise ``Refused`` for a fault of links that the real programs would not get."""
        with suspend_guard():
            check_fault(self._world.datacenter, fault)

    def _connect_agents(self) -> None:
        """Open a feed for each agent that runs now, and for each that starts later."""
        supply = self._world.supply
        supply.agent_started.follow(self._connect_agent)
        for host in supply.powered:
            process = supply.process(host)
            # Several hosts can share one process.
            if process is not None and process not in self._feeds:
                self._connect_agent(process, supply.agents[process.name])

    def _connect_agent(self, process: SimulatedProcess, agent: Agent) -> None:
        try:
            with suspend_guard():
                call = self.client.open("facts")
        except SupervisorGone:  # the next synchronisation reports that
            return
        feed = FactFeed(call, agent.guest_facts, self._now_on_wall_clock_s)
        self._feeds[process] = feed
        process.changed.follow(partial(self._report_process_change, process, feed))
        if process.party.frozen:
            feed.hang()

    def _report_process_change(self, process: SimulatedProcess, feed: FactFeed) -> None:
        """Report that the process of an agent has died, hangs, or runs again after a hang."""
        if process.party.dead:
            self._feeds.pop(process).close()
        elif process.party.frozen:
            feed.hang()
        else:
            feed.publish(everything=True)

    def _responsive_feeds(self) -> list[FactFeed]:
        """Return the feeds of the agents that do not hang; the others neither send nor receive."""
        return [feed for process, feed in self._feeds.items() if not process.party.frozen]

    def _now_on_wall_clock_s(self) -> float:
        """Return the instant of the monotonic clock at which the world's present instant is due."""
        return self.pace.wall_s_at(self._world.loop.now_s)

    def _schedule_step(self) -> None:
        # With an empty context, the timer belongs to no simulated process, and no fault stops it.
        self._timer = self._world.loop.call_later(STEP_S, self._step, context=Context())

    def _step(self) -> None:
        """Wait for the wall clock, and exchange changes and requests with the supervisor."""
        self._schedule_step()
        self._steps += 1
        with suspend_guard():
            self._send_faults()
            lost_before_s = self.pace.waited_s
            self.pace.keep(self._world.loop.now_s)
            # A world that is far behind real time does not catch up, so the supervisor's clock
            # has to be set again.
            has_lost_time = self.pace.waited_s != lost_before_s
            is_sync_due = self._steps % _STEPS_PER_SYNC == 0
            if has_lost_time or is_sync_due:
                self._synchronise()
            self._serve_requests()

    def _send_faults(self) -> None:
        """Send the faults of the service network and of storage, if they have changed."""
        self._lanes.send(self.pace)
        active_faults = [span.fault for span in self._world.faults if span.ended_s is None]
        if active_faults != self._sent_faults:
            self._sent_faults = active_faults
            self.supervisor.set_storage_faults(active_faults, self._world.datacenter)

    def _serve_requests(self) -> None:
        """Carry out the requests that the supervisor has sent to agents; do not wait for any."""
        feeds = {feed.call.connection.fileno(): feed for feed in self._responsive_feeds()}
        poller = select.poll()
        for descriptor in feeds:
            poller.register(descriptor, select.POLLIN)
        for descriptor, _ in poller.poll(0):
            feeds[descriptor].receive()

    def _synchronise(self) -> None:
        """Send the time and the list of VMs, or fail the world if the supervisor has ended."""
        try:
            self.supervisor.check()
        except SupervisorGone as error:
            self._timer.cancel()
            self._world.loop.fail(error)
            return
        self._send_time()
        self._send_inventory()

    def _send_time(self) -> None:
        pace = self.pace
        self.supervisor.set_time(pace.due_s(), paused=pace.paused, waited_s=pace.waited_s)

    def _send_inventory(self) -> None:
        """Send the VRM's list of VMs, if it has changed and was not sent a moment ago."""
        facts = self._world.vrm_facts
        process = self._world.vrm_process
        vrm_is_running = process is not None and process.alive and not process.party.frozen
        if facts is None or not vrm_is_running:
            return

        now_s = self._world.loop.now_s
        version = (facts.generation, facts.revision)
        is_unchanged = version == self._sent_inventory_version
        is_too_soon = now_s < self._inventory_sent_s + _INVENTORY_INTERVAL_S
        if is_unchanged or is_too_soon:
            return
        self._sent_inventory_version = version
        self._inventory_sent_s = now_s

        # The address of a VM is the first address of its first port.
        addresses: dict[int, str] = {}
        if facts.network is not None:
            for vm, port in facts.network.ports.all():
                addresses.setdefault(vm.number, next(iter(port.addresses), ""))
        self.supervisor.set_inventory(
            ListedVm(
                vm.number,
                vm.spec.name,
                vm.state is VmState.STOPPED,
                vm.epoch,
                addresses.get(vm.number, ""),
            )
            for vm in facts.vms()
        )
        listed_wall_s = time.monotonic()  # noqa: TID251 - the supervisor compares real instants
        self.supervisor.confirm_inventory(listed_wall_s)
