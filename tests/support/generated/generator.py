"""The plan of a seed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from random import Random

from tests.support.generated.capabilities import Selection, capabilities, matching
from tests.support.generated.files import draw_file
from tests.support.generated.plans import LAST_TASK, Check, Plan, Step
from tests.support.generated.scripts import (
    draw_rare_steps,
    draw_script,
    insert_step,
    insert_steps_of,
)

_RESUME, _SHORT_SKIP, _LONG_SKIP = Step(resume=True), Step(skip_s=120), Step(skip_s=2 * 86400)
#: Long enough to become quiet after most faults, and short enough to be run exactly too.
_MEDIUM_SKIP = Step(skip_s=300)

#: Sorts of plans: the weight, the check, and the steps beside faults and orders.
_SORTS = (
    (8, Check.EXPERIMENT, ()),
    (2, Check.FORECAST, ()),
    (3, Check.EXPORT, ()),
    (1, Check.EXPORT, (_RESUME,)),
    (1, Check.RECORD, ()),
    (1, Check.RECORD, (_SHORT_SKIP,)),
    (1, Check.EXACT_RUN, (_MEDIUM_SKIP,)),
    (3, Check.NONE, (_RESUME,)),
    (2, Check.NONE, (_LONG_SKIP,)),
    (1, Check.NONE, (_RESUME, _LONG_SKIP)),
)

_ITS_HOST = {"targets": {"host_of": "db-1"}}
_FIRST_FAILURES = (
    Step(3, "guest_hang", "db-1"),
    Step(3, "guest_crash", "db-1"),
    Step(3, "partition", lasts_s=25, options=_ITS_HOST),
)


#: Shares of the plans that compare several runs with each other.
_COMPARISONS = {Check.SHORTCUTS: 0.08, Check.TOOLS: 0.05, Check.WATCHERS: 0.03}

#: Share of the comparisons of shortcuts that have a load peak in quiet time.
_SHARE_WITH_PEAKS = 0.6

#: Share of the plans that begin with a fault kind or a command that is drawn without weights.
_SHARE_WITH_RARE_STEPS = 0.6


def generate(seed: int, *wanted: str, comparison: Check | None = None) -> Plan:
    """Return a plan with few capabilities, since one capability can hide the defect of another."""
    random = Random(seed)
    comparison = comparison or _draw_comparison(seed)
    if comparison is Check.TOOLS:
        return _question_for_tools(random, wanted)
    ((_, check, further_steps),) = random.choices(_SORTS, [weight for weight, *_ in _SORTS])
    if comparison in (Check.SHORTCUTS, Check.WATCHERS):
        check, further_steps = Check.EXPERIMENT, ()
    if comparison is Check.FORECAST:
        check, further_steps = Check.FORECAST, ()
    traits = ["resume" if it.resume else "skipping" for it in further_steps]
    if comparison is Check.SHORTCUTS and Random(f"peak {seed}").random() < _SHARE_WITH_PEAKS:
        wanted, traits = (*wanted, "peak-by-*"), ["skipping"]
    selection = Selection("experiment" if check is Check.EXPERIMENT else "library", *traits)
    chosen = [random.choice(matching(pattern)) for pattern in wanted]
    possible = [it for it in chosen if selection.add(it)]
    # They come first, since the faults of the other steps often get an operation refused.
    has_rare_steps = not wanted and Random(f"rare {seed}").random() < _SHARE_WITH_RARE_STEPS
    script = draw_rare_steps(selection, random) if has_rare_steps else []
    script += draw_script(selection, random)
    for capability in possible:
        insert_steps_of(capability, script, random)
    for step in further_steps:
        insert_step(script, step, random)
    if check is Check.EXPERIMENT:  # its file cannot name a task that does not exist yet
        script = [step for step in script if LAST_TASK not in step.order]
    for capability in capabilities().values():
        if capability.share is not None and random.random() < capability.share:
            selection.add(capability)
    plan = Plan(draw_file(selection.capabilities, random), tuple(script), check)
    if check is Check.FORECAST and (comparison or random.random() < 0.7):
        return _with_early_forecast(plan, random)
    if comparison is not None:
        return replace(plan, check=comparison)
    return _vary_experiment(plan, random) if check is Check.EXPERIMENT else plan


def _with_early_forecast(plan: Plan, random: Random) -> Plan:
    """End the script with a forecast at a random instant after one of its steps."""
    steps = plan.script[: random.randint(1, len(plan.script))] if plan.script else ()
    lasts_s = steps[-1].lasts_s if steps else 0
    after_s = round(random.choice([0, lasts_s]) + random.uniform(0.1, random.choice([6, 25])), 2)
    return Plan(plan.file, (*steps, Step(after_s, forecast=random.randint(1, 3))))


def _draw_comparison(seed: int) -> Check | None:
    shares = {**_COMPARISONS, None: 1.0 - sum(_COMPARISONS.values())}
    return Random(f"comparison {seed}").choices(list(shares), list(shares.values()))[0]


def _question_for_tools(random: Random, wanted: Sequence[str]) -> Plan:
    """Return a datacenter that can skip time, and mostly has to make room for a restart."""
    selection = Selection("library", "skipping", "services")
    patterns = (*wanted, random.choice(["room-by-*", "room-by-*", "base"]))
    for pattern in patterns:
        selection.add(random.choice(matching(pattern)))
    for capability in capabilities().values():
        if capability.share is not None and random.random() < capability.share / 2:
            selection.add(capability)
    return Plan(draw_file(selection.capabilities, random), (), Check.TOOLS)


def _vary_experiment(plan: Plan, random: Random) -> Plan:
    """Lengthen some experiments. End others with two failures of one VM, which are rare."""
    chance = random.random()
    if chance < 0.35 and any(step.fault for step in plan.script):
        return replace(plan, check=Check.LONGER_RUN)
    if chance < 0.7:
        return plan
    first = random.choice(_FIRST_FAILURES)
    death = Step(random.choice([5, 8, 20]), "host_crash", lasts_s=12, options=_ITS_HOST)
    return replace(plan, script=(*plan.script, first, death))
