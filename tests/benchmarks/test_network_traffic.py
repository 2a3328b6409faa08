"""Time of ten simulated minutes with traffic between VMs, and ratio to the time without."""

from __future__ import annotations

import gc
import os
import time
from dataclasses import replace
from itertools import pairwise

import numpy as np

from cluster.files.datacenter import load
from cluster.simulated.world.world import SimulatedWorld
from fusion.settings.traffic import RequestSpec, Traffic, TransferSpec
from fusion.spec import Datacenter
from tests.support.networks.switched_datacenter import switched

LAUNCH_S, LASTING_S = 40.0, 600.0
RATIO_WANTED = 1.3
REQUESTS = 1_000
#: Part of the hosts and VMs, for a first impression.
PART = float(os.environ.get("FUSION_BENCHMARK_PART", "1"))


def thousand() -> Datacenter:
    """Return the scenario ``thousand`` with a distributed switch, in four processes."""
    plain = load("thousand")
    hosts = plain.hosts[: int(len(plain.hosts) * PART)]
    step = round(1 / PART)
    return switched(
        replace(plain, hosts=hosts, vms=plain.vms[::step], hosts_per_actor=-(-len(hosts) // 4))
    )


def with_traffic(plain: Datacenter) -> Datacenter:
    """Return ``plain`` with a bulk flow from each VM, and requests of a tenth of them."""
    names = [planned.spec.name for planned in plain.vms]
    order = np.random.default_rng(1).permutation(len(names)).tolist()
    pairs = [(names[one], names[other]) for one, other in pairwise([*order, order[0]])]
    return replace(
        plain,
        traffic=Traffic(
            requests=tuple(
                RequestSpec("requests", *pair, 80) for pair in pairs[:: int(10_000 / REQUESTS)]
            ),
            transfers=tuple(TransferSpec("bulk", *pair, 80) for pair in pairs),
        ),
    )


def took_s(datacenter: Datacenter) -> tuple[float, float]:
    """Return the processor time of the launch, and of the ten minutes after it."""
    world = SimulatedWorld(datacenter, seed=1)
    began_s = time.process_time()
    world.launch()
    world.run_until(LAUNCH_S)
    gc.collect()  # or the garbage of the launch would be collected at any time after it
    launched_s = time.process_time()
    world.run_until(LAUNCH_S + LASTING_S)
    ended_s = time.process_time()
    flows = sum(
        len(agent.networks.rates._traffic.flows)
        for agent in {id(each): each for each in world.supply.agents.values()}.values()
    )
    assert bool(flows) == bool(datacenter.traffic)
    world.close()
    return launched_s - began_s, ended_s - launched_s


def test_a_thousand_hosts_with_traffic() -> None:
    plain = thousand()
    full = with_traffic(plain)
    transfers = replace(full, traffic=replace(full.traffic, requests=()))
    print(f"\n{len(plain.hosts):,} hosts, {len(plain.vms):,} VMs")
    _, usual_s = report("without traffic", plain)
    for what, datacenter in (("transfers", transfers), ("transfers and requests", full)):
        _, lasting_s = report(what, datacenter)
        print(f"ratio {lasting_s / usual_s:.2f} of {RATIO_WANTED}")


def report(what: str, datacenter: Datacenter) -> tuple[float, float]:
    """Print and return the times of ``took_s``."""
    launch_s, lasting_s = took_s(datacenter)
    print(f"{what}: launch {launch_s:.1f} s, ten minutes {lasting_s:.1f} s", flush=True)
    return launch_s, lasting_s
