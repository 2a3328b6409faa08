"""Changes of one branch: ``migrate db-01; set default drs.automation=off``."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace

from cluster.api.orders.reading import begins_order
from cluster.simulated.runs.changes import RunChange
from cluster.system import shell
from cluster.tools.branches.texts.faults import added_fault, faults_of, left_out_faults
from cluster.tools.branches.texts.requests import OF_HOSTS, OF_VMS, SYNONYMS, commands, requests
from cluster.tools.branches.texts.scene import Scene
from cluster.tools.branches.texts.settings import replaced_policy, settings
from fusion.base.names import closest
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, InvalidInput

_REQUESTS = (*OF_VMS, *OF_HOSTS)
_OTHERS = ("set", "policy", "without", "fault")

#: Characters that word processors write in place of those of a keyboard.
_TYPOGRAPHY = str.maketrans(
    {**dict.fromkeys("“”„‟", '"'), **dict.fromkeys("‘’‚", "'"), "\xa0": " "}
)


def changes_of(text: str, scene: Scene) -> tuple[RunChange, ...]:
    """Return the changes in ``text``, which semicolons join.

    Raises ``FusionError`` with a sentence that begins with the mistaken one.
    """
    found: list[RunChange] = []
    for words in _split(text):
        try:
            found += _changes(words, replace(scene, changes=scene.changes + len(found)))
        except FusionError as mistake:
            raise type(mistake)(f"{' '.join(words)}: {mistake}") from None
    if not found:
        raise InvalidInput("a branch needs a change; for example, 'migrate db-01'")
    return tuple(found)


def faults_in(text: str, scene: Scene) -> Sequence[Fault]:
    """Return the faults of the run that ``text`` describes, such as ``host_crash cna-03``.

    Raises ``FusionError``.
    """
    found: list[Fault] = []
    for words in _split(text):
        rest = words[1:] if words[0].lower() == "without" else words
        try:
            found += faults_of(_kind(rest), rest[1:], scene)
        except FusionError as mistake:
            raise type(mistake)(f"{' '.join(words)}: {mistake}") from None
    if not found:
        raise InvalidInput("specify a fault, for example host_crash cna-03")
    return found


def _split(text: str) -> Iterator[list[str]]:
    """Yield the words of each change. Quotes keep spaces and semicolons."""
    lexer = shlex.shlex(text.translate(_TYPOGRAPHY), posix=True, punctuation_chars=";")
    lexer.whitespace_split, lexer.commenters = True, ""
    lexer.escape = shell.escape_characters()
    words: list[str] = []
    try:
        for word in lexer:
            if word.strip(";"):
                words.append(word)
            elif words:
                yield words
                words = []
    except ValueError:
        raise InvalidInput(f"{text!r}: missing closing quotation mark") from None
    if words:
        yield words


def _changes(words: Sequence[str], scene: Scene) -> Sequence[RunChange]:
    first, rest = _word(words[0]), words[1:]
    if first == "set":
        return settings(rest, scene)
    if first == "policy":
        return [replaced_policy(rest, scene)]
    if first == "without":
        return [*left_out_faults(_kind(rest), rest[1:], scene)]
    if first == "fault":
        return [added_fault(_kind(rest), rest[1:], scene)]
    if begins_order(first):
        return [*commands(words, scene)]
    if first in _REQUESTS and not _is_fault(first, rest, scene):
        return [*requests(first, rest, scene)]
    return [added_fault(_kind(words), rest, scene)]


def _word(written: str) -> str:
    word = written.lower().replace("-", "_")
    return SYNONYMS.get(word, word)


def _is_fault(word: str, rest: Sequence[str], scene: Scene) -> bool:
    """Return whether ``word``, which names a request and a fault, means the fault here: one with a
    duration, or the reboot of a host.
    """
    if word not in list(FaultKind):
        return False
    hosts = {name.lower() for name in scene.parties.all_of((PartyRole.HOST,))}
    reboots = word not in OF_HOSTS and any(each.lower() in hosts for each in rest)
    return reboots or any(each.lower().lstrip("-") in ("for", "lasts") for each in rest)


def _kind(words: Sequence[str]) -> FaultKind:
    if not words:
        raise InvalidInput(f"specify a fault kind, for example {FaultKind.HOST_CRASH}")
    word = _word(words[0])
    if word in list(FaultKind):
        return FaultKind(word)
    possible = [*_REQUESTS, *_OTHERS, *FaultKind]
    close = closest(word, possible)
    hint = f"did you mean {close}?" if close else f"use a command or one of {', '.join(possible)}"
    raise InvalidInput(f"{words[0]!r} is neither a request nor a fault; {hint}")
