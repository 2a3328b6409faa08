"""Configuration of a host's processors beside their number and speed."""

from __future__ import annotations

from dataclasses import dataclass

#: Share of the processors of VMs that a host takes at most for its own work; nominal. Guests
#: without any would write nothing, and every migration would converge.
MOST_OWN_SHARE = 0.75

#: Work of a core with two busy threads, relative to that with one; see
#: ``fusion.hosts.compute.threads``.
BOTH_THREADS = 1.3

#: Turn of a vCPU where others wait for a processor: the default of Xen's credit scheduler.
TIME_SLICE_S = 0.03
LONGEST_SLICE_S = 1.0

#: Time for which a vCPU runs before another one interrupts it: the default of Xen's
#: ``sched_ratelimit_us``.
LEAST_RUN_S = 0.001

#: Time that a guest waits for memory in addition where its vCPUs change processors, as a share of
#: the time that it waits anyway. See ``fusion.hosts.compute.memory_costs``.
CACHE_LOSS = 0.5


@dataclass(frozen=True, slots=True)
class Scheduler:
    """Scheduler whose vCPUs take turns on the processors of a host, and change between them."""

    time_slice_s: float = TIME_SLICE_S
    cache_loss: float = CACHE_LOSS


def thread_speed(threads_per_core: int) -> float:
    """Return the speed of a thread while all threads of its core are busy."""
    return BOTH_THREADS / threads_per_core if threads_per_core > 1 else 1.0


#: Most sockets of a host, and most cores of a socket.
MOST_SOCKETS, MOST_CORES = 64, 1024
