"""Parser from YAML text to a tree, with sentences for what is not YAML."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import lru_cache

import yaml
from yaml.reader import ReaderError

from cluster.files.datacenter.reading.totals import written_excesses
from cluster.files.datacenter.reading.tree import BadValue, TooDeep, Tree
from cluster.files.datacenter.schema.mistakes import DatacenterFileError


# A file whose kind is unknown is inspected before it is loaded, and its base for a record too.
@lru_cache(maxsize=2)
def parse(text: str, source: str) -> tuple[object, Sequence[str]]:
    """Return the tree in ``text``, which is not to be changed, with a mistake for every duplicate
    key and every decimal comma inside braces.

    Raises ``DatacenterFileError`` with ``source``, line and column if the text is not YAML.
    """
    if too_large := written_excesses(text):
        located = {each: f"{source}, line {line}: {each}" for each, line in too_large.items()}
        raise DatacenterFileError(too_large, located)
    try:
        tree = Tree(text)
        found = tree.read()
    except TooDeep as line:
        mistake = f"{source} is nested too deeply"
        raise DatacenterFileError([mistake], {mistake: f"{mistake} at {line}"}) from None
    except BadValue as error:
        raise DatacenterFileError([f"{source}, {error}"]) from None
    except yaml.MarkedYAMLError as error:
        raise DatacenterFileError([_sentence(error, text, source)]) from error
    except ReaderError as error:
        character = chr(int(error.character))
        line_number = text.count("\n", 0, max(0, text.find(character))) + 1
        sentence = f"invalid YAML: it contains the control character {character!r}; remove it"
        raise DatacenterFileError([f"{source}, line {line_number}: {sentence}"]) from error
    if found is None:
        raise DatacenterFileError(
            [f"{source} is empty; start with a line such as datacenter: demo"]
        )
    return found, tuple(tree.mistakes)


def _sentence(error: yaml.MarkedYAMLError, text: str, source: str) -> str:
    problem = error.problem or error.context or "unknown problem"
    if "nesting depth" in problem:  # newer versions of libyaml have a limit of their own
        return f"{source} is nested too deeply"
    mark = error.problem_mark or error.context_mark
    if mark is None:
        return f"{source}: invalid YAML: {problem}"
    *before, line = ["", *text.splitlines()[: mark.line + 1]]
    hint = "; indent with spaces, not tabs" if line[mark.column :].startswith("\t") else ""
    # Non-breaking spaces look like plain ones and are copied from web pages. Some are detected only
    # one line later.
    if "\u00a0" in "".join([*before[-1:], line]):
        hint = "; replace the non-breaking space with a regular space"
    hint = hint or _hint(error, line)
    place = f"{source}, line {mark.line + 1}, column {mark.column + 1}"
    return f"{place}: invalid YAML: {problem}{hint}"


#: Words with which the parser refuses what follows a backslash. The spelling is libyaml's.
_BAD_ESCAPE = re.compile("escape|hexdecimal")

#: Quotes of word processors, and a name with a number that has no quotes.
_OTHER_QUOTES = re.compile("[\u201c\u201d\u201e\u2018\u2019\u201a\u00ab\u00bb]")
_BARE_PATTERN = re.compile(r"[\w.-]*\{(?::\w*)?\}[\w.-]*")


def _hint(error: yaml.MarkedYAMLError, line: str) -> str:
    """Return the likely remedy as the end of a sentence, empty if it is not known."""
    if _BAD_ESCAPE.search(error.problem or ""):
        return "; in double quotes, a backslash starts an escape: use / in paths, or single quotes"
    if _OTHER_QUOTES.search(line):
        return '; use straight quotes (") instead of curly ones'
    bare = _BARE_PATTERN.search(re.sub(r"\"[^\"]*\"|'[^']*'", "", line))
    if bare is not None:
        return f'; put the name in quotes: "{bare[0]}"'
    began, problem = error.context_mark, error.problem or ""
    if "mapping values" in problem:
        has_colon = error.problem_mark is not None and ": " in line[: error.problem_mark.column]
        return (
            "; put quotes around text that contains a colon"
            if has_colon
            else "; check the indentation, and the colon on the previous line"
        )
    if began is None:
        return ""
    place = f"line {began.line + 1}, column {began.column + 1}"
    if "',' or" in problem:
        return f"; a comma is missing, or the bracket at {place} isn't closed"
    if "expected key" in problem or "'-' indicator" in problem or "<block end>" in problem:
        return f"; indent it to match the block that starts at {place}"
    return ""
