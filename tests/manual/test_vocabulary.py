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
}
ANY = re.compile("|".join(OTHER_WORDS.values()), re.IGNORECASE)


def texts_of(file):
    """Return what users can read of a file: of Python, the strings that are no docstrings."""
    text = file.read_text(encoding="utf-8")
    if file.suffix != ".py":
        return [" ".join(text.split())]
    if not ANY.search(re.sub(r'"\n\s*f?"', "", text)):
        return []
    nodes = list(ast.walk(ast.parse(text)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    return [str(it.value) for it in nodes if isinstance(it, ast.Constant) and it not in docstrings]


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
    ("text", "is_other"),
    [("if a host fails", True), ("an uplink of a host fails", False), ("the fault ends", True)],
)
def test_other_words_are_found(text, is_other):
    assert bool(ANY.search(text)) == is_other
