"""Runs generated datacenters, and prints a small plan for the first failure of each oracle."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path

from tests.support.generated.capabilities import matching
from tests.support.generated.checking import check
from tests.support.generated.findings import Findings
from tests.support.generated.generator import generate
from tests.support.generated.plans import Check, Plan
from tests.support.generated.reach import Reach
from tests.support.generated.shrinking import explain


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser("python -m tests.support.generated", description=__doc__)
    parser.add_argument("plans", nargs="+", type=_read_plans, help="a seed, 1..500, or a file")
    parser.add_argument("--jobs", type=int, default=1, help="number of processes")
    parser.add_argument("--no-shrink", action="store_true", help="only list the failures")
    parser.add_argument("--refusals", action="store_true", help="list refusals with their reasons")
    parser.add_argument("--show", action="store_true", help="print the plans, and run nothing")
    parser.add_argument(
        "--with",
        dest="wanted",
        action="append",
        default=[],
        type=_read_pattern,
        metavar="NAME",
        help="give the plans of all seeds this capability, or one that matches, with its steps",
    )
    parser.add_argument(
        "--compare",
        type=Check,
        choices=[Check.SHORTCUTS, Check.TOOLS, Check.FORECAST, Check.WATCHERS],
        help="give the plans of all seeds this check",
    )
    given = parser.parse_args(arguments)
    plans = {
        name: it if isinstance(it, Plan) else generate(it, *given.wanted, comparison=given.compare)
        for some in given.plans
        for name, it in some.items()
    }
    if given.show:
        print(*plans.values(), sep="---\n", end="")
        return 0

    reach, failed, first_failures = Reach(), 0, {}
    for name, findings in zip(plans, _check_all(plans.values(), given.jobs), strict=True):
        reach.add(findings)
        for subject, reason in findings.refused.items() if given.refusals else ():
            print(f"{name}: refused {subject}: {reason}")
        for oracle, message in findings.failures.items():
            print(f"{name}: FAILED {oracle}: {message}", flush=True)
        if findings.failures:
            failed += 1
            first_failures.setdefault(next(iter(findings.failures)), (name, findings))
    if reach.runs > 1:
        print(reach, *reach.shortfalls(), sep="\n")
    print(f"{failed} of {reach.runs} runs failed", flush=True)
    for name, findings in () if given.no_shrink else first_failures.values():
        print(f"\n# From {name}.\n{explain(plans[name], findings)}", flush=True)
    return 1 if failed or reach.shortfalls() else 0


def _read_plans(word: str) -> dict[str, Plan | int]:
    if found := re.fullmatch(r"(\d+)(?:\.\.(\d+))?", word):
        if seeds := range(int(found[1]), int(found[2] or found[1]) + 1):
            return {f"seed {seed}": seed for seed in seeds}
    elif Path(word).is_file():
        return {word: Plan.read(Path(word))}
    raise argparse.ArgumentTypeError(f"{word!r} is no seed, no range such as 1..500, and no file")


def _read_pattern(word: str) -> str:
    if not matching(word):
        raise argparse.ArgumentTypeError(f"{word!r} matches no entry of capabilities.yaml")
    return word


def _check_all(plans: Iterable[Plan], jobs: int) -> Iterator[Findings]:
    if jobs <= 1:
        yield from map(check, plans)
        return
    with ProcessPoolExecutor(jobs, get_context("spawn")) as pool:
        yield from pool.map(check, plans)


if __name__ == "__main__":
    sys.exit(main())
