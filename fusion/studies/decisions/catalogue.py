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
    f"The policy {USUAL} places and moves VMs by the settings of the clusters in the file."
)

POLICIES: Mapping[str, PolicyEntry] = {
    "vrm": PolicyEntry(
        "each cluster follows its own settings: placement, balancing, power management"
    ),
    "static": PolicyEntry("VMs stay on their first hosts"),
    "thr-mmt": PolicyEntry(
        "consolidation; hosts above a threshold are overloaded", {"threshold": 0.8}, 0.1, 1.0
    ),
    "iqr-mmt": PolicyEntry(
        "consolidation; the threshold falls with the interquartile range of loads", {"safety": 1.5}
    ),
    "mad-mmt": PolicyEntry(
        "consolidation; the threshold falls with the median absolute deviation of loads",
        {"safety": 2.5},
    ),
    "lr-mmt": PolicyEntry(
        "consolidation; hosts are overloaded if their load soon will be", {"safety": 1.2}
    ),
}

#: Rules by which a study runs, beside the usual ones.
RULES: Mapping[str, str] = {
    "cloudsim": "those of CloudSim 3.0.3, for comparison with published consolidation studies",
}


def checked(policy: str, parameters: Mapping[str, float], rules: str = "") -> Mapping[str, float]:
    """Return the values of all parameters of a packaged policy. Raises ``InvalidInput``."""
    if policy not in POLICIES:
        raise InvalidInput(
            f"there is no policy {policy[:60]!r}; write {', '.join(POLICIES)}, or path.py:Name"
        )
    if rules and rules not in RULES:
        raise InvalidInput(f"there are no rules {rules[:60]!r}; write {' or '.join(RULES)}")
    if rules and policy == "vrm":
        raise InvalidInput(
            f"the rules {rules!r} do not have the policy 'vrm'; write static or one of "
            f"{', '.join(name for name in POLICIES if name not in ('vrm', 'static'))}"
        )
    entry = POLICIES[policy]
    for name, value in parameters.items():
        if name not in entry.parameters:
            known = " and ".join(entry.parameters) or "no parameters"
            raise InvalidInput(f"policy {policy} has {known}, and not {name[:60]!r}")
        if not entry.least <= value <= entry.most:
            raise InvalidInput(
                f"{name}: {value:g} is not possible for {policy}; "
                f"write a number from {entry.least:g} to {entry.most:g}"
            )
    return {**entry.parameters, **parameters}
