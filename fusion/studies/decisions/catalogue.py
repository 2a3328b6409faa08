"""Names of the policies and rules of studies. Commands read them, so nothing heavy is imported."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from fusion.errors import InvalidInput


@dataclass(frozen=True, slots=True)
class PolicyEntry:
    """Packaged policy; ``parameters`` are its numbers with their usual values.

    ``least`` and ``most`` are the limits of each of them.
    """

    summary: str
    parameters: Mapping[str, float] = field(default_factory=dict)
    least: float = 0.0
    most: float = 100.0


#: Policy that is used without a choice.
USUAL = "vrm"

#: Explanation of that name, wherever it labels a result.
USUAL_MEANING = (
    f"The {USUAL} policy places and moves VMs according to the cluster settings in the file."
)

POLICIES: Mapping[str, PolicyEntry] = {
    "vrm": PolicyEntry("each cluster follows its own settings: placement, DRS, power management"),
    "static": PolicyEntry("VMs stay on their initial hosts"),
    "thr-mmt": PolicyEntry(
        "consolidation; hosts above a threshold count as overloaded", {"threshold": 0.8}, 0.1, 1.0
    ),
    "iqr-mmt": PolicyEntry(
        "consolidation; the threshold drops as the load's interquartile range grows",
        {"safety": 1.5},
    ),
    "mad-mmt": PolicyEntry(
        "consolidation; the threshold drops as the load's median absolute deviation grows",
        {"safety": 2.5},
    ),
    "lr-mmt": PolicyEntry(
        "consolidation; hosts count as overloaded if their load is predicted to be too high",
        {"safety": 1.2},
    ),
}

#: Rules by which a study runs, beside the usual ones.
RULES: Mapping[str, str] = {
    "cloudsim": "the CloudSim 3.0.3 rules, for comparison with published consolidation studies",
}


def checked(policy: str, parameters: Mapping[str, float], rules: str = "") -> Mapping[str, float]:
    """Return the values of all parameters of a packaged policy. Raises ``InvalidInput``."""
    if policy not in POLICIES:
        raise InvalidInput(
            f"unknown policy {policy[:60]!r}; use {', '.join(POLICIES)}, or path.py:Name"
        )
    if rules and rules not in RULES:
        raise InvalidInput(f"unknown rules {rules[:60]!r}; use {' or '.join(RULES)}")
    if rules and policy == "vrm":
        raise InvalidInput(
            f"the {rules!r} rules don't support the 'vrm' policy; use static or one of "
            f"{', '.join(name for name in POLICIES if name not in ('vrm', 'static'))}"
        )
    entry = POLICIES[policy]
    for name, value in parameters.items():
        if name not in entry.parameters:
            known = " and ".join(entry.parameters) or "no parameters"
            raise InvalidInput(f"policy {policy} doesn't accept {name[:60]!r}; it has {known}")
        if not entry.least <= value <= entry.most:
            raise InvalidInput(
                f"{name}: {value:g} is out of range for {policy}; it must be between "
                f"{entry.least:g} and {entry.most:g}"
            )
    return {**entry.parameters, **parameters}
