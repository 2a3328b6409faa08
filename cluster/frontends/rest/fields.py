"""Objects in requests, as clients really write them: keys in any case, numbers as text."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from typing import Any

from cluster.frontends.http.errors import invalid

_BOOLEANS = {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}

#: Characters in the name of an object.
LONGEST_NAME = 256

#: Control characters, and separators of lines and paragraphs.
_BREAKS = re.compile("[\\x00-\\x1f\\x7f-\\x9f\\u2028\\u2029]")


class Fields:
    """Values of a JSON object or a query by their names, in any letter case.

    Each method returns ``None`` where the value is absent, null or empty, and raises ``HttpError``
    with the name of the key where it has another type.
    """

    def __init__(self, values: Mapping[str, Any], place: str = "") -> None:
        self._values = {str(key).lower(): value for key, value in values.items()}
        self._names = [str(key) for key in values]  # as clients write them
        self._place = place

    def __contains__(self, name: str) -> bool:
        return name.lower() in self._values

    def names(self) -> list[str]:
        """Return the names of all values, as the client writes them."""
        return self._names

    def given(self) -> list[str]:
        """Return the names of all values that are not null or empty."""
        return [name for name in self._names if self._value(name) is not None]

    def equals(self, name: str, present: Any) -> bool:
        """Return whether a value is that of ``present``, also as text; 0 and "" equal null."""
        value = self._value(name)
        if isinstance(value, list | dict):
            return bool(value == present or not (value or present))
        return str(value or "").lower() == str(present or "").lower()

    def text(self, name: str) -> str | None:
        value = self._value(name)
        if value is None or isinstance(value, str):
            return value
        if isinstance(value, bool):
            return "true" if value else "false"
        if isinstance(value, int | float):
            return str(value)
        raise invalid(f"{self._place}{name}: expected a string")

    def name(self, name: str = "name") -> str | None:
        """Return a text that names an object, with the limits of the product."""
        value = self.text(name)
        if value is None:
            return None
        if not value.strip() or len(value) > LONGEST_NAME or _BREAKS.search(value):
            raise invalid(
                f"{self._place}{name}: must have 1 to {LONGEST_NAME} characters, with no line "
                "breaks, and can't be blank"
            )
        return value

    def number(self, name: str) -> float | None:
        value = self._value(name)
        if value is None:
            return None
        try:
            number = float(value) if isinstance(value, str | int | float) else math.nan
        except ValueError, OverflowError:
            number = math.nan
        if not math.isfinite(number) or isinstance(value, bool):
            raise invalid(f"{self._place}{name}: expected a number")
        return number

    def integer(self, name: str) -> int | None:
        number = self.number(name)
        if number is None:
            return None
        if number != int(number) or abs(number) >= 1 << 63:
            raise invalid(f"{self._place}{name}: expected a whole number")
        return int(number)

    def boolean(self, name: str) -> bool | None:
        value = self._value(name)
        if value is None:
            return None
        found = _BOOLEANS.get(str(value).strip().lower())
        if found is None:
            raise invalid(f"{self._place}{name}: expected true or false")
        return found

    def fields(self, name: str) -> Fields:
        """Return the object ``name``; one that is absent is empty."""
        value = self._value(name)
        if value is None:
            return Fields({}, f"{self._place}{name}.")
        if not isinstance(value, Mapping):
            raise invalid(f"{self._place}{name}: expected an object")
        return Fields(value, f"{self._place}{name}.")

    def objects(self, name: str) -> list[Fields]:
        """Return the objects in the list ``name``."""
        found = []
        for number, value in enumerate(self._list(name)):
            if not isinstance(value, Mapping):
                raise invalid(f"{self._place}{name}[{number}]: expected an object")
            found.append(Fields(value, f"{self._place}{name}[{number}]."))
        return found

    def texts(self, name: str) -> list[str]:
        """Return the texts in the list ``name``, or the only one if it is not a list."""
        found = []
        for number, value in enumerate(self._list(name)):
            if isinstance(value, bool) or not isinstance(value, str | int):
                raise invalid(f"{self._place}{name}[{number}]: expected a string")
            found.append(str(value))
        return found

    def listed(self, name: str) -> list[str]:
        """Return the texts in a query: ``name`` repeated, or once with commas, or both."""
        return [part for text in self.texts(name) for part in text.split(",") if part.strip()]

    def _list(self, name: str) -> list[Any]:
        value = self._value(name)
        if value is None:
            return []
        return value if isinstance(value, list) else [value]

    def _value(self, name: str) -> Any:
        value = self._values.get(name.lower())
        return None if value == "" else value
