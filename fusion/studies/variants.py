"""Variants of a study: policies, and the values of their parameters."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from decimal import Decimal, InvalidOperation
from itertools import product
from typing import NamedTuple

from fusion.errors import InvalidInput

#: Parameters of the datacenter: its numbers of hosts and VMs.
SIZES = ("hosts", "vms")

#: Variants of one comparison.
MOST_VARIANTS = 500

_RANGE = re.compile(r"(?P<first>.+?)\s*\.\.\s*(?P<last>.+?)(?:\s*:\s*(?P<step>.+))?")


class Variant(NamedTuple):
    """A policy with ``values`` of some parameters; the others have their defaults.

    The parameters in ``SIZES`` are those of the datacenter.
    """

    policy: str
    values: tuple[tuple[str, float], ...] = ()

    @property
    def name(self) -> str:
        """Name in tables: ``thr-mmt, threshold 0.8``."""
        return ", ".join([self.policy, *(f"{name} {value:g}" for name, value in self.values)])

    @property
    def of_policy(self) -> dict[str, float]:
        """Values of the parameters of the policy."""
        return {name: value for name, value in self.values if name not in SIZES}

    @property
    def of_estate(self) -> dict[str, float]:
        """Values of the parameters of the datacenter."""
        return {name: value for name, value in self.values if name in SIZES}


def parse_vary(written: str) -> tuple[str, tuple[float, ...]]:
    """Return name and values of ``threshold=0.6..0.9``, ``threshold=0.6..0.9:0.05`` or
    ``threshold=0.7,0.8``.

    A range has the step of its last digit. Raises ``InvalidInput``.
    """
    name, equals, values = (part.strip() for part in written.partition("="))
    if not (name and equals and values):
        raise InvalidInput(
            f"{written!r} doesn't specify any values; for example, threshold=0.6..0.9"
        )
    found = [value for part in values.split(",") for value in _values(part.strip(), written)]
    return name.replace("-", "_"), tuple(dict.fromkeys(found))


def _values(part: str, written: str) -> list[float]:
    ranged = _RANGE.fullmatch(part)
    if ranged is None:
        return [float(_number(part, written))]
    first, last = _number(ranged["first"], written), _number(ranged["last"], written)
    digits = min(first.as_tuple().exponent, last.as_tuple().exponent, 0)
    step = _number(ranged["step"], written) if ranged["step"] else Decimal(1).scaleb(int(digits))
    if step <= 0 or last < first:
        raise InvalidInput(f"{written}: {part} is an empty range; put the lower value first")
    count = int((last - first) / step) + 1
    if count > MOST_VARIANTS:
        raise InvalidInput(
            f"{written}: {part} has {count:,} values, but the limit is {MOST_VARIANTS}; add a "
            f"step, such as {first}..{last}:{(last - first) / 10}"
        )
    return [float(first + step * number) for number in range(count)]


def _number(text: str, written: str) -> Decimal:
    try:
        number = Decimal(text.strip())
    except InvalidOperation:
        number = Decimal("nan")
    if not number.is_finite():
        raise InvalidInput(f"{written}: {text!r} is not a number; for example, 0.6..0.9")
    return number


def variants(
    policies: Sequence[str],
    varied: Mapping[str, Sequence[float]],
    parameters: Mapping[str, Sequence[str]],
) -> list[Variant]:
    """Return each of ``policies`` with each combination of the values that it has parameters for.

    ``parameters`` are the names of the parameters of each policy. Raises ``InvalidInput`` for a
    parameter that none of them has.
    """
    for name in varied:
        if name not in SIZES and not any(name in parameters[policy] for policy in policies):
            known = {each for policy in policies for each in parameters[policy]}
            raise InvalidInput(
                f"{name} is not a parameter of {', '.join(policies)}; available: "
                f"{', '.join([*sorted(known), *SIZES])}"
            )
    found = []
    for policy in dict.fromkeys(policies):
        own = {
            name: values for name, values in varied.items() if name in (*parameters[policy], *SIZES)
        }
        found += [
            Variant(policy, tuple(zip(own, values, strict=True)))
            for values in product(*own.values())
        ]
    if len(found) > MOST_VARIANTS:
        raise InvalidInput(
            f"too many variants: {len(found):,}; you can compare at most {MOST_VARIANTS}"
        )
    return found
