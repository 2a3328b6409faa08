"""Processor time of a survey of many hosts, from a few of its runs.

``python -m tests.benchmarks.bench_survey`` surveys 200 hosts with 25 services of one form. It tries
some of the single failures and pairs, evenly spread over all, and multiplies.
"""

from __future__ import annotations

import argparse
import resource
import tempfile
from collections.abc import Sequence
from pathlib import Path

import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.harm import Case
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.trials import trials

#: Each service: web servers, applications and a pair of databases.
TIERS = {"web": (4, "4GiB", "5s"), "app": (2, "8GiB", "10s"), "db": (2, "16GiB", "20s")}


def large_file(hosts: int, services: int) -> str:
    """Return a datacenter file with ``services`` of one form, each on hosts of two racks."""
    in_rack, vms, named = 10, [], []
    for number in range(1, services + 1):
        name = f"s{number:02d}"
        for tier, (count, memory, boot) in TIERS.items():
            vms.append(
                {"name": f"{name}-{tier}-{{}}", "count": count, "memory": memory, "boot": boot}
                | {"vcpus": 2, "mhz": 2000}
            )
        web, app, db = (f"{name}-{tier}-*" for tier in TIERS)
        needs = [{"any": web, "takeover": "3s"}, {"any": app}, {"primary": db, "takeover": "10s"}]
        named.append({"name": name, "needs": needs})
    # One VM on each host, as far as there are enough; the VMs of a service are in all racks.
    homes = iter(range(hosts * len(vms)))
    for vm in vms:
        count = vm["count"]
        assert isinstance(count, int)
        vm["initial_host"] = [f"h{next(homes) % hosts + 1:03d}" for _ in range(count)]
    racks = [
        {
            "name": "h{:03d}",
            "first": first,
            "count": in_rack,
            "rack": f"r{first // in_rack + 1:02d}",
        }
        | {"cores": 32, "mhz": 2600, "memory": "256GiB"}
        for first in range(1, hosts + 1, in_rack)
    ]
    tree = {"datacenter": "large", "hosts": racks, "vms": vms, "services": named}
    return yaml.safe_dump(tree, sort_keys=False)


def cpu_s() -> float:
    """Return the processor time of this process and of those that it has waited for."""
    used = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return sum(each.ru_utime + each.ru_stime for each in used)


def _cpu_of(survey: Survey, cases: Sequence[Case]) -> float:
    """Return the mean processor time of a few of ``cases``."""
    began_s, known = cpu_s(), len(survey.run.known)
    for result in survey.run.run(cases):
        assert not result.problem, result.problem
    return (cpu_s() - began_s) / max(len(survey.run.known) - known, 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=200)
    parser.add_argument("--services", type=int, default=25)
    parser.add_argument("--runs", type=int, default=6, help="pairs that are tried")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "large.yaml"
        file.write_text(large_file(options.hosts, options.services), encoding="utf-8")
        with trials(datacenter_file.load(str(file)), str(file), 1) as run:
            survey = Survey(run)
            singles = len(survey.classes)
            print(f"{len(survey.failures)} single failures, {singles} differ", flush=True)
            deaths = [survey.alone(group[0]) for group in survey.classes if group[0].deadly]
            single_s = _cpu_of(survey, deaths)
            print(f"{single_s:.2f} s for each of {len(deaths)} deaths", flush=True)
            pairs = survey.planned_pairs()
            print(f"{len(pairs)} pairs differ", flush=True)
            pair_s = _cpu_of(survey, pairs[:: len(pairs) // options.runs + 1])
            total_s = singles * single_s + len(pairs) * pair_s
            print(f"{pair_s:.2f} s for a pair; {total_s / 60:.0f} min in all", flush=True)


if __name__ == "__main__":
    main()
