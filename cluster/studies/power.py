"""Power management in comparisons, which has to be the same for all policies to compare energy."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from fusion.errors import InvalidInput
from fusion.studies.estate import Estate


def parse_power(written: str | None) -> bool | None:
    """Return whether all policies may switch hosts off; ``None`` if each does as usual.

    Raises ``InvalidInput``.
    """
    if written is None:
        return None
    word = written.strip().lower()
    if word not in ("on", "off"):
        raise InvalidInput(f"--power-management: {written[:60]!r} is not valid; use on or off")
    return word == "on"


def with_power(estate: Estate, is_on: bool) -> Estate:
    """Return ``estate``, whose clusters all have power management, or none of them."""
    from fusion.settings.balancing import Automation  # most studies have no need of it

    automation = Automation.AUTOMATIC if is_on else Automation.OFF
    return estate.changed(
        clusters=tuple(
            replace(each, power=replace(each.power, automation=automation))
            for each in estate.clusters
        )
    )


def notes_on_power(
    policies: Sequence[str],
    estate: Estate,
    switches: Callable[[str], bool | None],
    *,
    can_change: bool,
) -> Sequence[str]:
    """Return a note if some of ``policies`` switch hosts off, and others leave them on.

    ``switches`` tells this of a policy, with ``None`` where the clusters decide. An option can
    change it, unless it is given already or the rules of the study exclude it.
    """
    different = list(dict.fromkeys(policies))
    if len(different) < 2:
        return ()
    from fusion.settings.balancing import Automation

    saving = all(each.power.automation is Automation.AUTOMATIC for each in estate.clusters)
    known = {each: switches(each) for each in different}
    off = [name for name, found in known.items() if (saving if found is None else found)]
    on = [name for name in different if name not in off]
    if not (off and on):
        return ()
    what = f"{_listed(off, 'powers', 'power')} hosts off, but {_listed(on, 'leaves', 'leave')}"
    if can_change:
        return (
            f"{what} them on; for a fair energy comparison, set --power-management to on or off",
        )
    return (f"{what} them on, which affects the energy comparison",)


def _listed(names: Sequence[str], one: str, many: str) -> str:
    if len(names) == 1:
        return f"{names[0]} {one}"
    return f"{', '.join(names[:-1])} and {names[-1]} {many}"
