"""Words that can follow those of an unfinished command."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from cluster.cli.command_table import TABLE, Entry
from cluster.cli.completion.sources import names_of
from fusion.base.valid_names import composed

_DATACENTER = "--datacenter"


class Candidates(NamedTuple):
    """Words with their descriptions, and the ``paths`` that fit: files, folders or none."""

    words: Mapping[str, str]
    paths: str = "none"


class _Typed:
    """The meaning of the finished words of a command."""

    def __init__(self, commands: Mapping[str, Entry]) -> None:
        self._commands = commands
        self.path = "fusion"
        self.arguments: list[str] = []
        self.waiting: Entry | None = None  # option whose value is next
        self.datacenter: str | None = None
        self.has_options = True  # until --

    @property
    def command(self) -> Entry:
        return self._commands[self.path]

    @property
    def subcommands(self) -> dict[str, str]:
        paths = ((path.rpartition(" "), entry) for path, entry in self._commands.items())
        return {name: entry["help"] for (group, _, name), entry in paths if group == self.path}

    @property
    def next_argument(self) -> Entry:
        """The argument that the next word would be; empty if there is none."""
        implied = f"{self.path} {self.command['default']}" if "default" in self.command else ""
        arguments: Sequence[Entry] = self._commands[implied or self.path]["arguments"]
        if len(self.arguments) < len(arguments):
            return arguments[len(self.arguments)]
        return arguments[-1] if arguments and arguments[-1].get("many") else {}

    def option(self, name: str) -> Entry:
        return next((each for each in self.command["options"] if name in each["names"]), {})

    def add(self, word: str) -> None:
        if self.waiting is not None:
            self._set(self.waiting, word)
        elif self.has_options and word == "--":
            self.has_options = False
        elif f"{self.path} {word}" in self._commands and not self.arguments:
            self.path += f" {word}"
        elif "default" in self.command:
            self.path += f" {self.command['default']}"
            self.add(word)
        elif self.has_options and word.startswith("-") and word != "-":
            self._add_option(word)
        elif (self.path, word) != ("fusion", "help"):
            self.arguments.append(word)

    def _add_option(self, word: str) -> None:
        name, _, value = word.partition("=") if word[1] == "-" else (word[:2], "", word[2:])
        option = self.option(name)
        if "values" in option and name == word:
            self.waiting = option
        elif option:
            self._set(option, value)

    def _set(self, option: Entry, value: str) -> None:
        self.waiting = None
        if _DATACENTER in option["names"]:
            self.datacenter = value


def complete(words: Sequence[str], begun: str, later: Sequence[str] = ()) -> Candidates:
    """Return the candidates that start with ``begun`` and can follow ``words``.

    ``later`` are the words after the cursor, which may choose the datacenter.
    """
    table, begun = json.loads(TABLE.read_bytes()), composed(begun)
    typed, whole = _Typed(table["commands"]), _Typed(table["commands"])
    for word in words:
        typed.add(word)
    for word in (*words, begun or "any", *later):
        whole.add(word)
    if typed.waiting is None or _DATACENTER not in typed.waiting["names"]:
        typed.datacenter = whole.datacenter
    found, paths = _candidates(typed, begun, table["faults"])
    return Candidates({word: found[word] for word in found if word.startswith(begun)}, paths)


def _candidates(typed: _Typed, begun: str, faults: Mapping[str, Entry]) -> Candidates:
    if typed.waiting is not None:
        return _values(typed.waiting["values"], typed, faults)
    options = {name: each["help"] for each in typed.command["options"] for name in each["names"]}
    if typed.has_options and begun.startswith("-"):
        name, equals, _ = begun.partition("=")
        if not equals:
            return Candidates(options)
        words, paths = _values(typed.option(name).get("values", ()), typed, faults)
        return Candidates({f"{name}={word}": text for word, text in words.items()}, paths)
    if not typed.next_argument and not typed.subcommands:
        return Candidates({name: text for name, text in options.items() if name[1] == "-"})
    words, paths = _values(typed.next_argument.get("values", ()), typed, faults)
    if typed.next_argument.get("many"):
        words = {word: text for word, text in words.items() if word not in typed.arguments}
    return Candidates({**({} if typed.arguments else typed.subcommands), **words}, paths)


def _values(values: Sequence[str], typed: _Typed, faults: Mapping[str, Entry]) -> Candidates:
    """Return the candidates for ``values``: plain words, and sources such as ``<hosts>``."""
    if "<faults>" in values:
        return Candidates({kind: entry["help"] for kind, entry in faults.items()})
    first = next(iter(typed.arguments), "")
    if "<targets>" in values:
        values = faults.get(first.replace("-", "_"), {}).get("values", ())
    sources = [each.strip("<>") for each in values if each.startswith("<")]
    words = [each for each in values if not each.startswith("<")]
    paths = next((each for each in ("files", "folders") if each in sources), "none")
    named = [each for each in sources if each not in ("files", "folders")]
    return Candidates(dict.fromkeys([*words, *names_of(named, typed.datacenter, first)], ""), paths)
