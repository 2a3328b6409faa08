"""One word for one thing, in the manual and in the texts of the product; see the glossary."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

#: The words to write, and patterns of others for the same thing.
OTHER_WORDS = {
    "a host dies, and is dead": r"\b(?:failed|faulty) hosts?\b"
    r"|(?<!of )(?<!of a )(?<!whichever of their )\bhosts? (?:that )?"
    r"(?:fails?\b(?! over| to)|(?:is|are) (?:down|faulty)|ha(?:s|ve) failed)",
    "a fault is healed": r"\bfaults? (?:ends?|ha(?:s|ve) ended)\b"
    r"|\bend(?:s|ed)? (?:a |the )?faults?\b",
    "error budget": r"\ballowance used\b",
    "fix": r"\bmend(?:s|ed)?\b",
    "is paused, is frozen": r"\b(?:stands?|stood) still\b",
    "link faults, host states, file keys": r"\b(?:faults of links|states of hosts|keys of files)",
    "the database host": r"\bhost of (?:the|a) database\b",
    "lost power": r"\blos(?:t|es?) (?:its|their) power\b",
    "a host failure": r"\bdeaths?\b",
    "is not responding": r"\b(?:is|are|was|fell) silent\b|\bg(?:ives?|ets?) no answers?\b"
    r"|\b(?:VRM|VMs?|hosts?|it) (?:does|do|did)(?: not|n't) answer\b",
    "CPU": r"\bprocessors?\b(?!=)",
    "NIC": r"\bnetwork cards?\b(?! \(NIC)",
    "operation, command": r"\b(?:an|operator's) order\b|\borders? of (?:an|the) (?:operator|VRM)",
    "measurement, value": r"\b(?:a|the|this|these|each) figures?\b",
    "breakdown": r"\baccounts? of (?:an |the |its )?outages?\b",
    "ID": r"\bidentit(?:y|ies)\b",
    "admin rights": r"\brights of an administrator\b",
    "error": r"\b(?:a|the|all|no) mistakes?\b",
    "power on, enable": r"\bswitch(?:es|ed)? (?:it |them )?off\b|\bswitched on\b",
    "witness": r"\bthe arbiter\b",
}
# Trying the patterns only at the start of a word saves most of the time.
ANY = re.compile(rf"\b(?=\w)(?:{'|'.join(OTHER_WORDS.values())})", re.IGNORECASE)
JS_COMMENT = re.compile(r"/\*.*?\*/|(?<!\S)//[^\n]*", re.DOTALL)
NAME_IN_CODE_FONT = re.compile(r"`[\w.-]+`")


def texts_of(file):
    """Return the prose that users can read in a file: no comments, docstrings or single names."""
    text = file.read_text(encoding="utf-8")
    if file.suffix == ".js":
        text = JS_COMMENT.sub("", text)
    if file.suffix != ".py":
        return [" ".join(NAME_IN_CODE_FONT.sub("", text).split())]
    # Parsing takes long, and most files have these words only in comments.
    quoted = re.findall(r'"[^"\n]*"', re.sub(r'"\n\s*f?"', "", text))
    if not ANY.search("".join(quoted)):
        return []
    nodes = list(ast.walk(ast.parse(text)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    values = [it.value for it in nodes if isinstance(it, ast.Constant) and it not in docstrings]
    return [it for it in values if isinstance(it, str) and " " in it]


def test_users_read_one_word_for_each_thing():
    patterns = "README.md", "docs/**/*.md", "examples/**/*.yaml", "fusion/**/*.py"
    patterns += tuple(f"cluster/**/*.{ending}" for ending in ("py", "js", "yaml"))
    found = [
        f"{file.relative_to(ROOT)}: {text[max(each.start() - 20, 0) : each.end() + 20]}"
        for pattern in patterns
        for file in ROOT.glob(pattern)
        for text in texts_of(file)
        for each in ANY.finditer(text)
    ]
    assert not found, "\n".join([f"write: {'; '.join(OTHER_WORDS)}", *found])


@pytest.mark.parametrize(
    ("name", "source"),
    [
        ("a.py", '"""Its death."""\nKEY = "processors"\nTEXT = "lost its power"'),
        ("a.js", '/** Its death. */ const text = "lost its power"; // processors'),
        ("a.md", "It lost its\npower; see `processors`."),
    ],
)
def test_only_prose_is_checked(tmp_path, name, source):
    file = tmp_path / name
    file.write_text(source)
    assert [found for text in texts_of(file) for found in ANY.findall(text)] == ["lost its power"]


@pytest.mark.parametrize(
    ("text", "is_other"),
    [
        ("if a host fails", True),
        ("an uplink of a host fails", False),
        ("the fault ends", True),
        ("cna-01 lost its power", True),
        ("cna-01 lost power", False),
        ("the VRM doesn't answer", True),
        ("the run doesn't answer the question", False),
        ("80 % of its processors", True),
        ("--limit processors=80%", False),
        ("the arbiter has a vote", True),
        ("the witness (`arbiter`) has a vote", False),
    ],
)
def test_other_words_are_found(text, is_other):
    assert bool(ANY.search(text)) == is_other
