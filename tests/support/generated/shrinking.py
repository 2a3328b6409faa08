"""Reduction of a plan to the parts without which its failure vanishes."""

from __future__ import annotations

import copy
from collections import deque
from collections.abc import Callable
from dataclasses import replace

from tests.support.generated.checking import check
from tests.support.generated.findings import ORACLES, Findings
from tests.support.generated.plans import Check, Plan

#: Each try is a run, unless the smaller file is refused.
MOST_TRIES = 120


def shrink(plan: Plan, fails: Callable[[Plan], bool], tries: int = MOST_TRIES) -> Plan:
    """Leave out the check, steps, and then ever smaller parts of the file, while it ``fails``."""
    if plan.check is not Check.NONE and fails(plain := replace(plan, check=Check.NONE)):
        plan = plain
    data = copy.deepcopy(plan.to_data())
    parts = deque([data["script"], data["file"]])
    while parts and tries > 0:
        part = parts.popleft()
        is_mapping = isinstance(part, dict)
        for key in reversed(list(part) if is_mapping else range(len(part))):
            if key in ("name", "seed"):
                continue
            whole, value = part.copy(), part.pop(key)
            tries -= 1
            if not fails(Plan.from_data(data)):
                part.clear()
                part.update(whole) if is_mapping else part.extend(whole)
                if isinstance(value, dict | list) and part is not data["script"]:
                    parts.append(value)
    return Plan.from_data(data)


def explain(plan: Plan, findings: Findings, tries: int = MOST_TRIES) -> str:
    """Return the first failure with a small plan that repeats it, as the text of a file."""
    oracle, message = next(iter(findings.failures.items()))

    def fails_alike(smaller: Plan) -> bool:
        found = check(smaller).failures.get(oracle)
        # Any exception fails "run", so its type and its place have to stay the same.
        return found is not None and (oracle != "run" or found.startswith(message.split(":")[0]))

    small = shrink(plan, fails_alike, tries)
    lines = [
        f"Oracle {oracle}: {ORACLES[oracle]}.",
        *check(small).failures[oracle].splitlines(),
        "To repeat it: python -m tests.support.generated THIS_FILE.yaml",
    ]
    return "".join(f"# {line}\n" for line in lines) + str(small)
