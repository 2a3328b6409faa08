"""Parser for the changes of a branch: ``migrate db-01; set default drs.automation=off``.

A *branch* repeats a recorded run up to some instant, and continues it with changes. A ``Scene`` is
the run at that instant: it has the hosts, VMs and faults that the text can name.

Semicolons separate the changes, and the first word of each gives its kind:

- ``set`` changes settings, and ``policy`` replaces a policy;
- ``without`` leaves out a fault of the recorded run;
- ``fault``, or just a fault kind such as ``host_crash``, adds a fault;
- a *command* is an operator's ``fusion`` command line, such as ``vm migrate db-01``;
- a *request* is a short form for a common operation, such as ``migrate db-01``.
"""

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

_REQUEST_WORDS = (*OF_VMS, *OF_HOSTS)
_KEYWORDS = ("set", "policy", "without", "fault")

#: Characters that word processors write in place of those of a keyboard.
_TYPOGRAPHY = str.maketrans(
    {**dict.fromkeys("“”„‟", '"'), **dict.fromkeys("‘’‚", "'"), "\xa0": " "}
)


def changes_of(text: str, scene: Scene) -> tuple[RunChange, ...]:
    """Return the changes in ``text``, in their order.

    Raises ``FusionError`` with a message that begins with the invalid change.
    """
    found: list[RunChange] = []
    for words in _split(text):
        # Request IDs contain the number of earlier changes, which keeps them unique.
        scene_so_far = replace(scene, change_count=scene.change_count + len(found))
        try:
            found += _parse_change(words, scene_so_far)
        except FusionError as error:
            raise type(error)(f"{' '.join(words)}: {error}") from None
    if not found:
        raise InvalidInput("a branch needs a change; for example, 'migrate db-01'")
    return tuple(found)


def faults_in(text: str, scene: Scene) -> Sequence[Fault]:
    """Return the run's faults that a value of ``--without`` names, such as ``host_crash cna-03``.

    The value may also be written like the change, with ``without`` in front.
    Raises ``FusionError``.
    """
    found: list[Fault] = []
    for words in _split(text):
        rest = words[1:] if words[0].lower() == "without" else words
        try:
            found += faults_of(_fault_kind(rest), rest[1:], scene)
        except FusionError as error:
            raise type(error)(f"{' '.join(words)}: {error}") from None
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


def _parse_change(words: Sequence[str], scene: Scene) -> Sequence[RunChange]:
    """Return the change in ``words``; there are several if it has several targets."""
    first, rest = _normalised(words[0]), words[1:]
    if first == "set":
        return settings(rest, scene)
    if first == "policy":
        return [replaced_policy(rest, scene)]
    if first == "without":
        return [*left_out_faults(_fault_kind(rest), rest[1:], scene)]
    if first == "fault":
        return [added_fault(_fault_kind(rest), rest[1:], scene)]
    is_command = begins_order(first)
    if is_command:
        return [*commands(words, scene)]
    if first in _REQUEST_WORDS and not _means_fault(first, rest, scene):
        return [*requests(first, rest, scene)]
    return [added_fault(_fault_kind(words), rest, scene)]


def _normalised(written: str) -> str:
    word = written.lower().replace("-", "_")
    return SYNONYMS.get(word, word)


def _means_fault(word: str, rest: Sequence[str], scene: Scene) -> bool:
    """Return whether the request ``word`` means the fault of the same name here.

    ``power_off`` and ``reboot`` are both. Only a fault has a duration, and only the fault
    ``reboot`` applies to hosts.
    """
    if word not in list(FaultKind):
        return False
    hosts = {name.lower() for name in scene.parties.all_of((PartyRole.HOST,))}
    names_host = any(each.lower() in hosts for each in rest)
    is_request_for_vms = word not in OF_HOSTS
    has_duration = any(each.lower().lstrip("-") in ("for", "lasts") for each in rest)
    return has_duration or (names_host and is_request_for_vms)


def _fault_kind(words: Sequence[str]) -> FaultKind:
    if not words:
        raise InvalidInput(f"specify a fault kind, for example {FaultKind.HOST_CRASH}")
    word = _normalised(words[0])
    if word in list(FaultKind):
        return FaultKind(word)
    possible = [*_REQUEST_WORDS, *_KEYWORDS, *FaultKind]
    close = closest(word, possible)
    hint = f"did you mean {close}?" if close else f"use a command or one of {', '.join(possible)}"
    raise InvalidInput(f"{words[0]!r} is neither a request nor a fault; {hint}")
