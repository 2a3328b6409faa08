"""Pacer, which lets the time of a simulation pass with the wall clock."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from cluster.api.errors import Closed
from cluster.api.worlds.simulation import Simulation
from cluster.live.timing.page import RECENT_S, STALL_S
from cluster.runtime import wall_clock
from cluster.runtime.hooks import Event
from fusion.base.time_status import TimeStatus, check_new_speed
from fusion.errors import Refused
from fusion.programs.notes import NO_ADVANCE, ONLY_SPEED_1

if TYPE_CHECKING:
    from cluster.simulated.world.programs import WorldPrograms

#: Wall time between two steps, and the most that one step makes up for. So a stall of the machine
#: is no jump in time.
STEP_S, LONGEST_STEP_S = 0.02, 0.25

#: Wall time between two steps with real programs, whose pauses are that exact.
_FINE_STEP_S = 0.004

#: Wall time between two reports of an advance.
_REPORT_S = 0.2


class Pacer:
    """Runs in a thread of its own once it is started. All methods are safe in any thread."""

    def __init__(self, simulation: Simulation, speed: float) -> None:
        self.speed = speed
        #: Returns whether the stores can be written; otherwise time stands still.
        self.has_room: Callable[[], bool] = lambda: True
        #: Called, while the world is held, after each step and after each change by an operator.
        self.ticked = Event[[]]()
        #: Called, while the world is held, for each request to pause.
        self.asked_to_pause = Event[[]]()
        #: Wall time in which time has passed.
        self.passed_s = 0.0
        #: Real programs, which tie the time to the wall clock; set before the start.
        self.programs: WorldPrograms | None = None
        self._simulation = simulation
        self._is_paused = False  # by operators
        self._holds = 0  # of commands
        self._waited_s = dict.fromkeys(("paused", "disk", "behind", "stalled"), 0.0)
        self._lost_s = 0.0  # recent wall time in which the machine was behind
        self._is_full = False
        self._advances: list[object] = []
        self._advancing = threading.Lock()  # a hold waits for the step of an advance
        self._ended = threading.Event()
        self._thread: threading.Thread | None = None

    @property
    def paused(self) -> bool:
        return self._is_paused or self._holds > 0

    def start(self) -> None:
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="fusion-pacer", daemon=True)
            self._thread.start()

    def close(self) -> None:
        self._ended.set()
        if self._thread is not None:
            self._thread.join()

    def status(self) -> TimeStatus:
        share = 0.0 if self.paused or self._is_full else max(0.0, 1.0 - self._lost_s / RECENT_S)
        waited_s = self._waited_s
        return TimeStatus(
            now_s=self._simulation.world.loop.now_s,
            speed=self.speed,
            reached_speed=share * self.speed,
            paused=self.paused,
            waits_for_disk=self._is_full,
            paused_s=waited_s["paused"],
            disk_s=waited_s["disk"],
            behind_s=waited_s["behind"],
            stalled_s=waited_s["stalled"],
        )

    def pause(self) -> None:
        with self._simulation.turn():
            self._is_paused = True
            self._note_pause()
            self.asked_to_pause()

    def resume(self) -> None:
        with self._simulation.turn():
            self._is_paused = False
            self._note_pause()

    @contextmanager
    def held(self) -> Iterator[None]:
        """Keep time still within a block, whether or not operators pause or resume it."""
        with self._simulation.turn():
            self._holds += 1
        try:
            with self._advancing, self._simulation.turn():
                self._note_pause()
                self.asked_to_pause()
            yield
        finally:
            with self._simulation.turn():
                self._holds -= 1
                self._note_pause()

    def set_speed(self, speed: float) -> None:
        """Raises ``InvalidInput``, and ``Refused``."""
        check_new_speed(speed)
        if self.programs is not None and speed != 1:
            raise Refused(ONLY_SPEED_1)
        with self._simulation.turn():
            self.speed, self._lost_s = speed, 0.0
            self.ticked()

    def advance(self, duration_s: float, *, skips_quiet: bool = False) -> Generator[TimeStatus]:
        """Let time pass as fast as it can, also in a pause, and yield its status now and then.

        Raises ``SimulationFailed``, ``Refused``, and ``Closed``.
        """
        if self.programs is not None:
            raise Refused(NO_ADVANCE)
        simulation, key = self._simulation, object()
        self._advances.append(key)
        try:
            from_s, before = simulation.in_turn(simulation.now), simulation.skipped_time()
            until_s, skips_from_s = from_s + duration_s, from_s if skips_quiet else None
            while True:
                skipped = simulation.skipped_time() - before if skips_quiet else None
                status = replace(self.status(), quiet=skipped)
                yield status
                if status.now_s >= until_s or self._is_full:
                    return
                with self._advancing:
                    if not self._holds:
                        simulation.run_until(until_s, _REPORT_S, skips_from_s=skips_from_s)
                if self._holds:
                    wall_clock.sleep(_REPORT_S)
        finally:
            self._advances.remove(key)

    def _run(self) -> None:
        with suppress(Closed):
            if self.programs is not None:
                self._follow_wall_clock(self.programs)
            last_wall_s, last_s = wall_clock.monotonic(), self._simulation.now()
            while not self._ended.wait(STEP_S):
                wall_s = wall_clock.monotonic()
                self._step(wall_s - last_wall_s, last_s)
                last_wall_s, last_s = wall_s, self._simulation.now()

    def _follow_wall_clock(self, programs: WorldPrograms) -> None:
        """Keep the world at the instant that is due, in fine steps. Others may run it, too."""
        simulation, pace = self._simulation, programs.pace
        counted_s, waited_s = wall_clock.monotonic(), pace.waited_s
        while not self._ended.wait(_FINE_STEP_S):
            with simulation.turn():
                if simulation.has_due_steps or not pace.paused:
                    pace.keep(simulation.now())
                    simulation.pace(pace.due_s())
                if (elapsed_s := wall_clock.monotonic() - counted_s) >= STEP_S:
                    self._count(elapsed_s, elapsed_s - (pace.waited_s - waited_s))
                    counted_s, waited_s = counted_s + elapsed_s, pace.waited_s
                    self._is_full = not self.has_room()
                    self._hold_programs()
                    self.ticked()

    def _note_pause(self) -> None:
        self._hold_programs()
        self.ticked()

    def _hold_programs(self) -> None:
        if self.programs is not None:
            self.programs.set_paused(self.paused or self._is_full)

    def _step(self, elapsed_s: float, from_s: float) -> None:
        """Make up for wall time. Time that others have let pass since ``from_s`` counts too."""
        simulation, speed = self._simulation, self.speed
        until_s = from_s + min(elapsed_s, LONGEST_STEP_S) * speed
        give_up_s = wall_clock.monotonic() + LONGEST_STEP_S
        self._is_full = not self.has_room()
        while True:
            with simulation.turn():
                stands = self.paused or self._is_full or bool(self._advances)
                if simulation.has_due_steps or not stands:
                    simulation.pace(simulation.now() if stands else until_s)
                if stands or simulation.now() >= until_s or wall_clock.monotonic() > give_up_s:
                    self._count(elapsed_s, (simulation.now() - from_s) / speed)
                    self.ticked()
                    return

    def _count(self, elapsed_s: float, made_up_s: float) -> None:
        if self.paused or self._is_full:
            self._waited_s["paused" if self.paused else "disk"] += elapsed_s
            return
        lost_s = 0.0 if self._advances else max(0.0, elapsed_s - made_up_s)
        self.passed_s += elapsed_s - lost_s
        self._waited_s["stalled" if elapsed_s > STALL_S else "behind"] += lost_s
        self._lost_s = min(RECENT_S, self._lost_s * math.exp(-elapsed_s / RECENT_S) + lost_s)
