"""A command as an operation: its words become the arguments of the operation."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from types import NoneType
from typing import Any, TypeAliasType, Union, get_args, get_origin, get_type_hints

from cluster.api.connection import Connection
from fusion.base.names import suggestion
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import InvalidInput

Operation = Callable[[Connection], Awaitable[object]]

_ROLES = {
    "VM": PartyRole.VM,
    "HOST": PartyRole.HOST,
    "DATASTORE": PartyRole.DATASTORE,
    "GROUP": PartyRole.SITE_GROUP,
}


@dataclass(frozen=True, slots=True)
class Parameter:
    """A parameter of the operation, or of the function that builds its argument ``part``."""

    name: str
    part: str
    hint: Any
    is_required: bool

    @property
    def is_switch(self) -> bool:
        return set(_kinds(self.hint)) == {bool}

    @property
    def is_list(self) -> bool:
        return any(get_origin(kind) in (Iterable, Sequence) for kind in _kinds(self.hint))

    def value(self, written: Sequence[str], place: str) -> object:
        """Return the argument for the words that were ``written`` for it."""
        if len(written) > 1 and not self.is_list:
            raise InvalidInput(f"{place}: specified {len(written)} times; keep one")
        kinds = list(_kinds(self.hint))
        lists = [kind for kind in kinds if get_origin(kind) in (Iterable, Sequence)]
        if len(written) == 1 and (str in kinds or not lists):
            return _converted(written[0], kinds, place)
        return [_converted(each, list(_kinds(get_args(lists[0])[0])), place) for each in written]


@dataclass(frozen=True)
class Command:
    """The ``operation`` of a command, whose parameters are its options.

    ``arguments`` names those that are written without an option. If the first is in capitals, it is
    the target, of which there may be several. An argument that is ``built`` by a function has the
    parameters of that function in its place. ``renamed`` has the words of the command that differ
    from the names of their parameters, and ``fixed`` the arguments that it does not offer.
    """

    operation: Callable[..., Awaitable[object]]
    arguments: str = ""
    built: Mapping[str, Callable[..., object]] = field(default_factory=dict)
    renamed: Mapping[str, str] = field(default_factory=dict)
    fixed: Mapping[str, object] = field(default_factory=dict)
    #: Kind of the parties that it adds to the datacenter.
    makes: PartyRole | None = None

    @property
    def role(self) -> PartyRole | None:
        """Kind of its targets, if it has any."""
        return _ROLES.get(self.arguments.partition(" ")[0])

    @property
    def positions(self) -> list[str]:
        return self.arguments.lower().split()

    @cached_property
    def parameters(self) -> dict[str, Parameter]:
        """All by their words in the command, without the dashes of options."""
        _connection, *own = _parameters(self.operation, "")
        found = [each for each in own if each.name not in (*self.built, *self.fixed)]
        found += [each for part, build in self.built.items() for each in _parameters(build, part)]
        words = {name: word for word, name in self.renamed.items()}
        return {words.get(each.name, each.name.replace("_", "-")): each for each in found}

    @property
    def options(self) -> dict[str, Parameter]:
        found = self.parameters.items()
        return {f"--{word}": each for word, each in found if word not in self.positions}

    def split(self, words: Sequence[str]) -> tuple[list[str], list[str]]:
        """Return the arguments among ``words``, and the options as ``--name`` or ``--name=value``.

        Raises ``InvalidInput``.
        """
        arguments, options, left = list[str](), list[str](), iter(words)
        for word in left:
            if not word.startswith("--"):
                arguments.append(word)
                continue
            option, equals, _ = word.partition("=")
            is_switch = self._option(option).is_switch
            if is_switch and equals:
                raise InvalidInput(f"{option}: this flag doesn't take a value")
            if is_switch or equals:
                options.append(word)
            elif (value := next(left, "--")).startswith("--"):
                raise InvalidInput(f"{option}: needs a value")
            else:
                options.append(f"{option}={value}")
        return arguments, options

    async def run(self, connection: Connection, words: Sequence[str]) -> object:
        """Return the result of the operation with the arguments in ``words``."""
        parts: dict[str, dict[str, Any]] = {part: {} for part in ("", *self.built)}
        given = self._values(*self.split(words))
        for word, parameter in self.parameters.items():
            if parameter.name in given:
                parts[parameter.part][parameter.name] = given[parameter.name]
            elif parameter.is_required:
                place = word.upper() if word in self.positions else f"--{word}"
                raise InvalidInput(f"{place}: missing; the command takes {self.usage}")
        built = {part: build(**parts[part]) for part, build in self.built.items()}
        return await self.operation(connection, **parts[""], **built, **self.fixed)

    @property
    def usage(self) -> str:
        """Its arguments, and the options that it needs."""
        needed = (f"{word} …" for word, each in self.options.items() if each.is_required)
        return " ".join([*self.arguments.upper().split(), *needed]) or "no arguments"

    def _option(self, option: str) -> Parameter:
        options = self.options
        opposite = options.get(option.replace("--no-", "--", 1))
        found = options.get(option) or (opposite if opposite and opposite.is_switch else None)
        if found is None:
            known = (
                f"valid options: {', '.join(options)}" if options else "this command has no options"
            )
            raise InvalidInput(f"{option}: unknown option; {suggestion(option, options, known)}")
        return found

    def _values(self, arguments: list[str], options: Sequence[str]) -> dict[str, object]:
        """Return the values that were written, by the names of their parameters."""
        given: dict[str, object] = {}
        for word in self.positions:
            parameter = self.parameters[word]
            taken = len(arguments) if parameter.is_list else 1
            if arguments:
                given[parameter.name] = parameter.value(arguments[:taken], word.upper())
            arguments = arguments[taken:]
        if arguments:
            raise InvalidInput(
                f"unexpected argument {arguments[0]!r}; the command takes {self.usage}"
            )
        written: dict[str, list[str]] = {}
        for option, _, value in (each.partition("=") for each in options):
            written.setdefault(option, []).append(value)
        for option, texts in written.items():
            parameter = self._option(option)
            if parameter.name in given:
                raise InvalidInput(f"{option}: conflicts with its opposite; keep one")
            is_on = option in self.options
            given[parameter.name] = is_on if parameter.is_switch else parameter.value(texts, option)
        return given


def _parameters(function: Callable[..., object], part: str) -> Iterator[Parameter]:
    hints = get_type_hints(getattr(function, "func", function))  # a partial has none itself
    for name, each in inspect.signature(function).parameters.items():
        if each.kind is each.VAR_KEYWORD:  # Unpack of a TypedDict
            for key, hint in get_type_hints(get_args(hints[name])[0]).items():
                yield Parameter(key, part, hint, is_required=False)
        else:
            yield Parameter(name, part, hints[name], each.default is each.empty)


def _kinds(hint: Any) -> Iterator[Any]:
    """Yield the types that ``hint`` allows, except for ``None``."""
    if isinstance(hint, TypeAliasType):
        yield from _kinds(hint.__value__)
    elif get_origin(hint) is Union:
        for member in get_args(hint):
            yield from _kinds(member)
    elif hint is not NoneType:
        yield hint


def _converted(word: str, kinds: Sequence[Any], place: str) -> object:
    """Return a number where one is possible, and else the word: operations read units."""
    for number in (int, float):
        if number in kinds:
            with suppress(ValueError):
                return number(word)
    if str not in kinds:
        wanted = "a number" if float in kinds else "a whole number"
        raise InvalidInput(f"{place}: {word!r} is not {wanted}")
    return word
