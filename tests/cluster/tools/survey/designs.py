"""Small designs, and their downtime by a closed formula that uses nothing of the product.

Hosts and racks are down independently of each other, each for a known share of the time. A VM runs
while any host that it may use is up. The formula adds the probabilities of all states in which a
service lacks VMs. It leaves out the seconds of restarts, so repairs take many hours here.
"""

from __future__ import annotations

import math
import random
from dataclasses import dataclass
from itertools import product
from typing import Any

YEAR_H = 365.25 * 24

#: Share of the time without power by default: once in ten years, lognormal with a median of 50 min.
DEFAULT_RACK = 0.1 * (50 / 60) * math.exp(0.5) / YEAR_H


@dataclass(frozen=True)
class Service:
    """A service that needs ``least`` of its VMs; ``vms`` has the hosts that each may use."""

    name: str
    vms: tuple[tuple[str, ...], ...]
    least: int = 1
    memory_gib: int = 2
    ha: bool = True


@dataclass(frozen=True)
class Design:
    """Hosts with their ``racks``. Each runs for ``up_h`` on average, and is down for ``down_h``."""

    racks: dict[str, str]
    services: tuple[Service, ...]
    up_h: float = 720.0
    down_h: float = 12.0
    rack_share: float = 0.0

    def tree(self) -> dict[str, Any]:
        """Return the datacenter file."""
        vms, rules = [], []
        for service in self.services:
            for number, hosts in enumerate(service.vms):
                name = f"{service.name}-{number + 1}"
                vm = {"name": name, "vcpus": 1, "mhz": 2000, "boot": "2s", "ha": service.ha}
                vm["memory"] = f"{service.memory_gib}GiB"
                if len(hosts) == 1 and service.ha:
                    vms.append({**vm, "pinned_to": hosts[0]})
                    continue
                vms.append({**vm, "initial_host": hosts[number % len(hosts)]})
                if service.ha and len(hosts) < len(self.racks):
                    rules.append(
                        {
                            "name": name,
                            "kind": "vms-to-hosts",
                            "vms": name,
                            "hosts": [*hosts],
                            "strength": "must",
                        }
                    )
        crash = {
            "after": {"kind": "exponential", "mean": f"{self.up_h}h"},
            "lasts": f"{self.down_h}h",
            "rack_share": self.rack_share,
        }
        host = {"cores": 8, "mhz": 2400, "memory": "64GiB"}
        return {
            "clusters": [{"name": "main", "rules": rules}],
            "hosts": [{"name": name, "rack": rack, **host} for name, rack in self.racks.items()],
            "vms": vms,
            "services": [
                {"name": each.name, "needs": [{"at_least": each.least, "of": f"{each.name}-*"}]}
                for each in self.services
            ],
            "failure_rates": {"host_crash": crash},
        }

    def downtime_s(self, service: Service) -> float:
        """Return the seconds in a year for which ``service`` lacks VMs."""
        down = self.down_h / (self.up_h + self.down_h)
        shares = dict.fromkeys(self.racks, down * (1.0 - self.rack_share))
        for rack in self.racks.values():
            size = [*self.racks.values()].count(rack)
            shares[rack] = down * self.rack_share * size or DEFAULT_RACK
        found = 0.0
        for states in product((False, True), repeat=len(shares)):
            dead = dict(zip(shares, states, strict=True))
            alive = {host for host, rack in self.racks.items() if not (dead[host] or dead[rack])}
            if sum(bool(alive.intersection(hosts)) for hosts in service.vms) < service.least:
                found += math.prod(p if dead[part] else 1.0 - p for part, p in shares.items())
        return found * YEAR_H * 3600.0


def generated(seed: int) -> Design:
    """Return a design of two or three hosts, whose services two failures can break."""
    rng = random.Random(seed)
    racks = rng.choice(["aa", "ab", "ab", "aaa", "aab"])
    hosts = [f"h{number + 1}" for number in range(len(racks))]
    services = []
    for name in ("shop", "mail")[: rng.choice([1, 2, 2])]:
        one, other = rng.sample(hosts, 2)
        vms, least, ha = rng.choice(
            [
                (((one,), (other,)), 1, True),  # pinned replicas
                (((one,), (other,)), 1, False),  # replicas that nothing restarts
                (((one,), (other,)), 2, True),  # both are needed
                (((one, other),), 1, True),  # one VM with two hosts
                (((one, other),) * 2, 1, True),
                (((one,), (one, other)), 1, True),
                (tuple((host,) for host in hosts), len(hosts) // 2 + 1, True),  # a quorum
            ]
        )
        services.append(Service(name, vms, least, rng.choice([2, 2, 8]), ha))
    return Design(
        {host: f"rack-{rack}" for host, rack in zip(hosts, racks, strict=True)},
        tuple(services),
        up_h=24.0 * rng.choice([60, 90, 120]),
        down_h=rng.choice([18.0, 24.0, 36.0]),
        rack_share=rng.choice([0.0, 0.0, 0.05, 0.2]),
    )
