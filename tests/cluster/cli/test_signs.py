"""Output stays readable where its encoding lacks characters."""

import io
import sys
from pathlib import Path

import pytest

from cluster.cli.terminal import output, signs

ROOT = Path(__file__).parents[3]


@pytest.fixture
def printed(monkeypatch):
    """Give a function that returns the bytes which a function prints to a pipe."""

    def through_pipe(encoding, function, text):
        pipe = io.TextIOWrapper(io.BytesIO(), encoding, write_through=True)
        monkeypatch.setattr(sys, "stdout", pipe)
        monkeypatch.setattr(sys, "stderr", pipe)
        signs.spell_missing_signs()
        function(text)
        return pipe.buffer.getvalue()

    return through_pipe


@pytest.mark.parametrize(
    ("encoding", "expected"),
    [
        ("utf-8", "≤ 3 × é → 库"),
        ("cp1252", r"<= 3 × é -> \u5e93"),
        ("ascii", r"<= 3 x \xe9 -> \u5e93"),
    ],
)
def test_only_missing_characters_are_spelled_out(printed, encoding, expected):
    assert printed(encoding, print, "≤ 3 × é → 库").decode(encoding) == f"{expected}\n"


def test_all_signs_of_the_manual_have_a_spelling(printed):
    pages = "".join(page.read_text(encoding="utf-8") for page in ROOT.glob("docs/**/*.md"))
    signs_of_pages = "".join(sorted({each for each in pages if not each.isalpha()} - {"\\"}))
    assert b"\\" not in printed("cp1252", print, signs_of_pages)


def test_the_content_of_a_file_stays_in_utf_8(printed):
    assert printed("cp1252", output.file_content, "≤ é") == "≤ é".encode()
