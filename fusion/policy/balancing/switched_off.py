"""Whether DRS is off in a cluster, and why, with the command that turns it on."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.settings.balancing import USUAL_LEVEL, Automation


def is_drs_off(automation: Automation, level: int) -> bool:
    """Return whether DRS is off in an hour whose aggressiveness is ``level``."""
    return automation is Automation.OFF or level == 0


def drs_off_phrase(cluster: str, automation: Automation, levels: Sequence[int], level: int) -> str:
    """Return the words after "DRS is" if DRS doesn't balance ``cluster`` now; empty if it does.

    ``levels`` is its aggressiveness in each hour of the day, and ``level`` that of this hour.
    """
    if not is_drs_off(automation, level):
        return ""
    options = []
    if automation is Automation.OFF:
        options.append(f"--automation {Automation.AUTOMATIC}")
    if level == 0:
        options.append(f"--aggressiveness {USUAL_LEVEL}")
    command = " ".join(filter(None, ["fusion drs set", cluster, *options]))
    if automation is Automation.OFF:
        return f"off; turn it on with '{command}'"
    if any(levels):
        return f"scheduled to be off at this hour; run it all day with '{command}'"
    return f"off because its aggressiveness is 0; turn it on with '{command}'"
