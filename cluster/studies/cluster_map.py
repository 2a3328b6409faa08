"""Clusters to which those of an estate move, as people write them."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from fusion.base.destinations import destinations, equal_name
from fusion.base.names import format_names, suggestion
from fusion.errors import InvalidInput
from fusion.policy.rules import is_pattern

#: Clusters that a message names.
_MOST_NAMED = 5


def parse_map(
    written: Sequence[str], present: Sequence[str], there: Sequence[str], empty: Collection[str]
) -> dict[str, str]:
    """Return the cluster ``there`` of each ``present`` one that moves.

    ``written`` are texts such as ``old=new``. ``old`` can be a pattern, which applies to clusters
    that nothing else names, and without ``new`` a cluster stays. Others move to the cluster of the
    same name, or to the only one. Those that are ``empty`` can be left open.

    Raises ``InvalidInput``.
    """
    names, patterns = dict[str, str](), dict[str, str]()
    for pair in (pair for each in written for pair in each.split(",")):
        old, equals, new = (part.strip() for part in pair.partition("="))
        if not (old and equals):
            raise InvalidInput(f"--map: {pair.strip()!r} is not a pair; for example, old=new")
        destination = _known(new, there, "the new platform") if new else ""
        if is_pattern(old):
            patterns[old.casefold()] = destination
            continue
        name = _known(old, present, "the estate")
        if names.setdefault(name, destination) != destination:
            raise InvalidInput(f"--map: {name} has two destinations; remove one")
    targets = destinations(present, there, names, patterns)
    found = {name: target for name, target in targets.items() if target}
    unclear = [name for name in present if name not in targets and name not in empty]
    if unclear:
        raise InvalidInput(_question(unclear, there))
    if not set(found) - set(empty):
        raise InvalidInput("--map: no VM would move; map at least one cluster")
    return found


def _question(unclear: Sequence[str], there: Sequence[str]) -> str:
    example = f"--map {unclear[0]}={there[0]}"
    if len(unclear) > 1:
        example += f" --map '*={there[-1]}'"
    return (
        f"--map: it isn't clear where {format_names(unclear, _MOST_NAMED)} should go; the new "
        f"platform has {format_names(there, _MOST_NAMED)}, so add something like {example}"
    )


def _known(name: str, names: Sequence[str], whose: str) -> str:
    found = equal_name(name, names)
    if found is None:
        hint = suggestion(name, names, f"available: {format_names(names, _MOST_NAMED)}")
        raise InvalidInput(f"--map: {whose} doesn't have a cluster {name!r}; {hint}")
    return found
