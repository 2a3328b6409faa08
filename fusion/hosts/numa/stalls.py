"""Time for which vCPUs wait for memory, on hosts with several NUMA nodes.

A vCPU alternates between computing and waiting for memory, like the customer of a closed queueing
network. Its *intensity* is the share of its time that it waits if all of its memory is on its node,
and no other vCPU uses that. One vCPU of intensity 1 uses all of the bandwidth that a node has for
``CORES`` cores. The memory of each node is a station at which vCPUs queue, and so are the links of
a host, which carry accesses to other nodes. Approximate mean value analysis (Schweitzer 1979) gives
the waiting times.

``REMOTE`` and ``LINKS`` were fitted to lmbench on an 8-node host, and the intensity of a kernel
build to build times there (the message of commit 22b984ae9a of Xen, by Andre Przywara).
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, sums

#: Latency of the memory of another node, relative to that of a vCPU's own.
REMOTE = 1.36

#: Bandwidth of the links of a host, relative to that of the memory of all of its nodes.
LINKS = 0.42

#: Cores of a node of that host. Larger nodes have more channels to memory, in proportion.
CORES = 4

#: Intensity of a kernel build.
BUILD = 0.14

#: Share of its accesses that a guest with virtual nodes directs to the node of the vCPU. Nominal.
GUEST_LOCALITY = 0.8

#: Change of waiting times at which the iteration ends, and the most steps that it takes.
_CLOSE, _MOST_STEPS = 1e-3, 40


class Spread(NamedTuple):
    """Shares of each VM ``[N, J]`` on the nodes of its host; each row adds up to 1."""

    vcpus: Floats
    memory: Floats


def remote_share(spread: Spread, aware: Ints | Floats) -> Floats:
    """Return the share of accesses of each VM that go to other nodes.

    Guests spread their accesses evenly over their memory, except those that are ``aware`` (1) of
    their nodes.
    """
    by_chance = (spread.vcpus * spread.memory).sum(axis=1)
    at_best = np.minimum(spread.vcpus, spread.memory).sum(axis=1)
    share: Floats = 1.0 - (by_chance + GUEST_LOCALITY * aware * (at_best - by_chance))
    return np.maximum(share, 0.0)


def stalls(
    host: Ints,
    nodes: Ints,
    cores: Ints,
    *,
    busy: Floats,
    intensity: Floats,
    memory: Floats,
    remote: Floats,
    before: Floats,
) -> Floats:
    """Return the time that guests ``[N]`` wait for memory beside their work, relative to the time
    of that work with near, unshared memory.

    ``nodes`` ``[H]`` are those of the hosts, ``cores`` those of each node, and ``busy`` is the
    number of vCPUs that run. ``memory`` ``[N, J]`` are shares by node. The iteration starts with
    the result ``before``.
    """
    hosts, most = len(nodes), memory.shape[1]
    channels = np.maximum(cores / CORES, 1.0)[host]
    on_links = remote / (LINKS * nodes)[host]
    own = np.minimum(busy, 1.0)  # a vCPU does not wait for itself
    taken: Floats = 1.0 + before
    at_nodes, at_links = np.ones_like(memory), np.ones(len(host))
    at = host[:, None] * most + np.arange(most)
    for _ in range(_MOST_STEPS):
        pace = intensity / taken
        waiting = pace[:, None] * memory * at_nodes
        there = sums(at.ravel(), (busy[:, None] * waiting).ravel(), hosts * most)
        at_nodes = 1.0 + (there[at] - own[:, None] * waiting) / channels[:, None]
        crossing = pace * on_links * at_links
        at_links = 1.0 + (sums(host, busy * crossing, hosts)[host] - own * crossing) / channels
        wait = (memory * at_nodes).sum(axis=1) + remote * (REMOTE - 1.0)
        wait += on_links * (at_links - 1.0)
        after = 0.5 * (taken + 1.0 + intensity * (wait - 1.0))
        done = np.abs(after - taken).max(initial=0.0) < _CLOSE
        taken = after
        if done:
            break
    return taken - 1.0
