"""Mistakes in a datacenter file: one sentence each, which begins with the place."""

from __future__ import annotations

import re
import reprlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.examples import EXAMPLES
from cluster.files.datacenter.schema.readers import Flaw, Path
from fusion.base.names import closest, is_misspelt
from fusion.base.not_modelled import STRETCHED_POOL, means_stretching, not_modelled
from fusion.errors import InvalidInput

#: Entries of a list or mapping that a message shows.
MOST_SHOWN = 4
#: Names that a message lists in full, as many as there are figures and keys.
MOST_NAMES = 100
_SHORT = reprlib.Repr()
_SHORT.maxstring = 60

#: Values that other platforms have for those of the datacenter file.
_USUAL_WORDS = {
    **dict.fromkeys(("anti-affinity", "separate"), "keep-apart"),
    "affinity": "keep-together",
    "vm-host": "vms-to-hosts",
    **dict.fromkeys(("fully-automated", "fullyautomated"), "automatic"),
    **dict.fromkeys(("partially-automated", "partiallyautomated"), "manual"),
    "vmxnet3": "virtio",
    **dict.fromkeys(("e1000", "e1000e", "rtl8139"), "emulated"),
    **dict.fromkeys(("deny", "drop", "reject"), "refuse"),
    "accept": "allow",
    "highest": "high",
    "lowest": "low",
}

#: Priorities by which other platforms switch the restart of a VM off.
_NEVER = ("disabled", "none", "never", "off", "no", "false", "ignored")


class DatacenterFileError(InvalidInput):
    """Invalid datacenter file; ``str`` returns one mistake per line.

    ``located`` has, by mistake, the message that also names its file and line.
    """

    def __init__(self, mistakes: Iterable[str], located: Mapping[str, str] | None = None) -> None:
        self.mistakes = tuple(mistakes)
        self.located = dict(located or {})
        super().__init__("\n".join(self.mistakes))

    def __str__(self) -> str:
        return "\n".join(self.located.get(each, each) for each in self.mistakes)


def place_of(path: Path) -> str:
    """Return ``path`` in the notation of messages: ``hosts[2].nics[0].link``."""
    text = ""
    for step in path:
        if isinstance(step, int) and not isinstance(step, bool):
            text += f"[{step}]"
        else:  # a key that is not text is named as YAML reads it
            key = step if isinstance(step, str) else "null" if step is None else str(step).lower()
            text += f".{key}" if text else key
    return text


def did_you_mean(
    written: str, possible: Collection[str], label: str = "choices", *, after_list: str = ""
) -> str:
    """Return the end of a sentence with the name that is misspelt, or with all ``possible``.

    ``after_list`` is advice that follows only a list of names.
    """
    if corrected := correction(written, possible):
        return corrected
    if not possible:
        return "none are defined"
    names = list(dict.fromkeys(possible))
    if len(names) > MOST_NAMES:
        listed = f"{label} (among others): {', '.join(names[:MOST_SHOWN])}"
    else:
        listed = f"{label}: {', '.join(names)}"
    return f"{listed}; {after_list}" if after_list else listed


def correction(written: str, possible: Collection[str]) -> str:
    """Return the end of a sentence with what ``written`` probably means; empty without a guess."""
    if "," in written and {each.strip() for each in written.split(",")} <= {*possible}:
        return f"specify just one, or use a list if the key accepts several: [{written}]"
    close = closest(written, possible)
    if close and (is_misspelt(written, close) or len(possible) > MOST_NAMES):
        return f"did you mean {close}?"
    return ""


def shown(value: object) -> str:
    """Return ``value`` as short text for a sentence, in the notation of the file."""
    if isinstance(value, dict):
        pairs = [f"{key}: {_inner(each)}" for key, each in islice(value.items(), MOST_SHOWN)]
        return f"{{{', '.join([*pairs, *_more(value)])}}}"
    if isinstance(value, list):
        return f"[{', '.join([*map(_inner, value[:MOST_SHOWN]), *_more(value)])}]"
    if isinstance(value, str):  # errors end up in reports, and the rest of a URL may be a secret
        value = re.sub(r"://\S+", "://…", value)
    text = _SHORT.repr(value)
    return {"None": "nothing", "True": "true", "False": "false"}.get(text, text)


def _inner(value: object) -> str:
    """Return a value inside of another one; a nested one could be larger than memory."""
    if isinstance(value, dict | list):
        return "{…}" if isinstance(value, dict) else "[…]"
    return shown(value).strip("'")


def _more(value: Collection[object]) -> Sequence[str]:
    return ["…"] if len(value) > MOST_SHOWN else ()


def sentences(
    flaws: Iterable[Flaw],
    document: object,
    examples: Mapping[str, str] = EXAMPLES,
    top: type[Entry] | None = None,
) -> list[str]:
    """Return a sentence for each of the ``flaws`` of ``document``, whose class is ``top``."""
    return [_sentence(it, document, examples, top) for it in flaws if not _is_left_to_base(it)]


def _is_left_to_base(flaw: Flaw) -> bool:
    """Return whether a key is missing in an entry with ``match``, which is refused itself."""
    return flaw.kind == "missing" and isinstance(flaw.value, dict) and "match" in flaw.value


#: Meaning of the key that selects those of an entry.
_CHOICES: dict[str | int, str] = {"workload": "a workload kind", "admission": "a policy"}


def _sentence(
    flaw: Flaw, document: object, examples: Mapping[str, str], top: type[Entry] | None
) -> str:
    path = _written_path(flaw.path, document, keep_last=flaw.kind in ("missing", "kind"))
    value = flaw.value
    example = _fitted_example(path, document, value) or _example(path, examples)
    if path == ("faults",) and flaw.kind == "mapping" and isinstance(value, list):
        return (
            "faults: planned faults belong in an experiment whose datacenter: key points to this "
            f"file. This section is for random faults only{example}"
        )
    if value is None:
        return f"{place_of(path) or 'the file'}: empty; add a value, or remove the key"
    match flaw.kind:
        case "sentence":
            text = str(flaw.details["sentence"])
        case "missing":
            text = f"missing{example}"
        case "unknown":
            text = f"unknown key; {_meant_key(path, flaw.details['possible'], top)}"
        case "key":
            text = "this key is not text; put it in quotes"
        case "kind":
            what = _CHOICES.get(path[-2], "a distribution kind")
            hint = did_you_mean(str(value), flaw.details["possible"])
            text = f"{shown(str(value))} is not {what}; {hint}"
        case "list" if isinstance(value, dict) and _is_by_names(value):
            text = (
                f"expected a list, not a mapping by name; put the name inside each entry{example}"
            )
        case "list" if isinstance(value, dict):
            text = f"expected a list, not a single entry; start it with a dash{example}"
        case "mapping" if isinstance(value, list) and not path:
            text = (
                "the file is a list; remove the dashes before its keys or, if it is an export, "
                "convert it with 'fusion import'"
            )
        case _:
            text = f"{shown(value)} {_describe_flaw(flaw, example)}"
    place = place_of(path)
    return f"{place}: {text}" if place else text


def _fitted_example(path: Path, document: object, value: object) -> str:
    """Return an example for the keys whose best one depends on what the file has."""
    if path == ("storage",):
        return _example_of_storage(value)
    keys = [step for step in path if isinstance(step, str)]
    return _example_of_nics(document, value) if keys[-2:] == ["vms", "nics"] else ""


def _example_of_nics(document: object, value: object) -> str:
    """Return an example with a port group of the file, if it has any: ``network`` selects none."""
    networks = document.get("networks") if isinstance(document, dict) else None
    groups = networks.get("port_groups") if isinstance(networks, dict) else None
    entries = (it for it in groups if isinstance(it, dict)) if isinstance(groups, list) else ()
    names = [name for entry in entries if isinstance(name := entry.get("name"), str)]
    if not names:
        return ""
    return f"; for example, nics: [{{port_group: {value if value in names else names[0]}}}]"


def _example_of_storage(value: object) -> str:
    """Return the end of a sentence with an example of the kind of storage that ``value`` names."""
    if found := re.search("ceph|rbd|vsan", _SHORT.repr(value).lower()):
        pools = EXAMPLES["storage.pools"].replace("ceph", "vsan" if found[0] == "vsan" else "ceph")
        return f"; for example, storage: {{pools: {pools}}} (disks is the raw space per host)"
    return f"{_example(('storage',), EXAMPLES)} (a SAN or NAS is an array)"


def _is_by_names(entries: dict[object, object]) -> bool:
    return bool(entries) and all(isinstance(each, dict) for each in entries.values())


def _meant_key(path: Path, keys: Collection[str], top: type[Entry] | None) -> str:
    """Return the end of a sentence with the key or the place that was meant, or with all keys."""
    from cluster.files.datacenter.schema.unknown_keys import hint  # only mistakes need it

    return hint(path, keys, top) or suggest_key(str(path[-1]), keys, "valid keys")


def suggest_key(key: str, keys: Collection[str], label: str) -> str:
    """Return ``did_you_mean`` for a key, and what to do if none of the ``keys`` is meant."""
    return did_you_mean(key, keys, label, after_list="if none of these fits, remove it")


def _describe_flaw(flaw: Flaw, example: str) -> str:
    """Return the problem with a value of the wrong type or range, and the correction."""
    match flaw.kind:
        case "whole":
            return f"is not a whole number{example}"
        case "number":
            return f"is not a number{example}"
        case "switch":
            beside = "; set it to true, and put other settings next to this key"
            return f"is not true or false{beside if isinstance(flaw.value, dict) else ''}"
        case "text":
            return _not_text(flaw.value, example)
        case "list":
            return f"is not a list; start each entry with a dash{example}"
        case "mapping":
            keys = ", ".join(flaw.details.get("possible", ()))
            pairs = f"; use key: value pairs{f' with the keys {keys}' if keys else ''}"
            others = (
                f"; its keys are {keys}"
                if example and keys and isinstance(flaw.value, list)
                else ""
            )
            return f"is not a mapping{example or pairs}{others}"
        case "choice":
            return f"is not valid; {_meant_choice(flaw)}"
        case "above":
            return f"is too small; it must be above {flaw.details['limit']:g}"
        case "least":
            return f"is too small; it must be at least {flaw.details['limit']:g}"
        case "most":
            return f"is too large; it must be at most {flaw.details['limit']:g}"
        case "empty":
            return f"is empty{example}"
    return f"is too long; the maximum length is {flaw.details['limit']:g}"


def _meant_choice(flaw: Flaw) -> str:
    """Return the end of a sentence on a value that is not among those of its key."""
    written, possible = str(flaw.value)[:60].lower().replace("_", "-"), flaw.details["possible"]
    if (meant := _USUAL_WORDS.get(written)) in possible:
        return f"did you mean {meant}?"
    if flaw.path[-1] == "restart_priority" and written in _NEVER:
        return "to disable restarts, use ha: false instead of this key"
    if "pools" in flaw.path and means_stretching(written):
        return STRETCHED_POOL
    if flaw.path[-1] == "platform" and (lacking := not_modelled(written)):
        return lacking
    *first, last = possible
    return f"use {', '.join(first)} or {last}" if first else f"use {last}"


def _not_text(value: object, example: str) -> str:
    if isinstance(value, list):
        return (
            "is a list; specify one value, and add a separate entry for each of the "
            f"others{example}"
        )
    if isinstance(value, dict) and any(value.values()):  # text in braces has only keys
        return f"is a mapping{example or '; use a single name or word'}"
    if example:  # a number is more often misplaced than a name
        return f"is not text{example}, or put it in quotes if you meant it as text"
    return "is not text; put it in quotes"


def _example(path: Path, examples: Mapping[str, str]) -> str:
    """Return the end of a sentence with an example for the value at ``path``."""
    keys = [step for step in path if isinstance(step, str)]
    last = keys[-1] if keys else ""
    for wanted in (".".join(keys), ".".join(keys[-2:]), last, ".".join([*keys[-2:-1], "*"])):
        if wanted in examples:
            return f"; for example, {keys[-1]}: {examples[wanted]}"
    return ""


def _written_path(loc: Path, document: object, *, keep_last: bool) -> Path:
    """Return ``loc`` without the steps to what short forms in the document stand for."""
    path: list[str | int] = []
    here: Any = document
    for index, step in enumerate(loc):
        if step in _steps_into(here):
            here = here[step]
            path.append(step)
        elif keep_last and index == len(loc) - 1:
            path.append(step)
    return tuple(path)


def _steps_into(value: object) -> Collection[object]:
    """Return the keys of a mapping, or the indices of a list."""
    if isinstance(value, list):
        return range(len(value))
    return value if isinstance(value, dict) else ()
