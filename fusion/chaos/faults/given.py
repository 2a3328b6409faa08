"""Kinds and parameters of faults as operators give them: to a command, a page or the library."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from fusion.chaos.faults.kind_hints import kind_hint
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import PLANES, Direction, Key, Parameters, key_of
from fusion.chaos.faults.validation import find_problem
from fusion.errors import InvalidInput

#: Parameters of faults of links that are no numbers.
OF_LINKS = ("peers", "direction", "planes")


def kind_of(given: object, place: str, of_rack: str = "its hosts") -> FaultKind:
    """Return the kind that is called ``given``. Raises ``InvalidInput``."""
    try:
        return FaultKind(given.replace("-", "_") if isinstance(given, str) else "")
    except ValueError:
        hint = kind_hint(str(given), of_rack)
        raise InvalidInput(f"{place}: {given!r} is not a fault kind; {hint}") from None


def parameters(
    kind: FaultKind, given: Mapping[str, Any], named: Callable[[str], str]
) -> Parameters:
    """Return the parameters of ``kind`` from ``given`` values, by key; ``None``: left out.

    Messages call a key what ``named`` returns.

    Raises ``InvalidInput`` where they do not fit, or the fault would have no effect.
    """
    spec, keys = kind.spec, {key.name: key for key in kind.spec.keys}
    known = [*(OF_LINKS if spec.of_links else ()), *keys]
    values: dict[str, Any] = {}
    for name, value in given.items():
        if value is None:
            continue
        if name not in known:
            remedy = f"it accepts {', '.join(map(named, known))}" if known else "remove it"
            raise InvalidInput(f"{kind} doesn't accept {named(name)}; {remedy}")
        if name in keys:
            values[keys[name].field] = _parsed(keys[name], value, named)
        else:
            values[name] = value
    _check_links(values, named)
    if spec.parameters is None:
        return None
    for key in spec.keys:
        if key.default is None and key.field not in values:
            option = named(key.name)
            raise InvalidInput(f"{kind} needs {option}; for example, {option} {key.example}")
    found = spec.parameters(**values)
    problem = find_problem(found)
    if problem is not None:
        alone = len(problem.fields) == 1
        place = f"{named(key_of(problem.fields[0]))}: " if alone else ""
        raise InvalidInput(
            f"{place}{problem.sentence(kind, lambda key, value: f'{named(key)} {value}')}"
        )
    return found


def _parsed(key: Key, value: object, named: Callable[[str], str]) -> float:
    try:
        return key.quantity.parse(value)
    except InvalidInput as mistake:
        raise InvalidInput(f"{named(key.name)}: {mistake}") from None


def _check_links(values: dict[str, Any], named: Callable[[str], str]) -> None:
    """Check the planes among ``values``, and convert the direction."""
    for plane in values.get("planes", ()):
        if plane not in PLANES:
            raise InvalidInput(
                f"{named('planes')}: {plane!r} is not a plane; use one of {', '.join(PLANES)}"
            )
    if "direction" in values:
        if values["direction"] not in list(Direction):
            raise InvalidInput(
                f"{named('direction')}: {values['direction']!r} is not one of "
                f"{', '.join(Direction)}"
            )
        values["direction"] = Direction(values["direction"])
