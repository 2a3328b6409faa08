"""Units of loads where neither a metric nor a column tells them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from cluster.files.importers.loads.metrics import Unit
from cluster.files.importers.loads.readings import Readings, Summary
from cluster.files.traces.quantities import MHZ
from fusion.errors import InvalidInput

#: Load from which on no unit but MHz is plausible.
_LEAST_MHZ = 1000.0


def units_of(
    loads: Iterable[Readings | Summary], unit: Unit | None, notes: list[str]
) -> Mapping[str, Unit]:
    """Return the unit of loads without one, for each source that has such.

    It is ``unit``, or MHz for large loads, which ``notes`` then state. Raises ``InvalidInput`` to
    ask for it.
    """
    amounts: dict[str, list[float]] = {}
    for each in loads:
        if each.amounts_without_unit:
            amounts.setdefault(each.source, []).extend(each.amounts_without_unit)
    found = {}
    for source, ends in amounts.items():
        if unit is None and max(ends) < _LEAST_MHZ:
            raise InvalidInput(
                f"{source}: can't tell the unit of the loads, which range from {min(ends):g} to "
                f"{max(ends):g}; add --load-unit mhz, percent, share or cores"
            )
        found[source] = unit or Unit(MHZ)
        if unit is None:
            notes.append(f"loads in {source} are assumed to be in MHz, based on their size")
    return found
