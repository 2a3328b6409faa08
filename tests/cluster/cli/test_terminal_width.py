"""Messages and progress on a terminal of 80 columns: no word is broken."""

from __future__ import annotations

import io

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.console import Console

from cluster.cli.launch.launch_display import TITLES, LaunchDisplay
from cluster.cli.manual.rendering import Page
from cluster.cli.terminal import output
from cluster.cli.terminal.columns import Column, lines
from cluster.cli.terminal.text import wrapped
from cluster.live.run.progress import LaunchProgress, LaunchStep
from fusion.errors import InvalidInput

WIDTH = 80


@given(st.lists(st.text("ab'-/.", min_size=1, max_size=100), max_size=40))
def test_no_word_is_broken_or_lost(words: list[str]) -> None:
    lines = list(wrapped(" ".join(words), "error: ", indent=2, width=WIDTH))
    assert " ".join(lines).split() == ["error:", *words]


@given(st.lists(st.text("ab-/.", min_size=1, max_size=70), max_size=40))
def test_words_that_fit_a_line_leave_none_too_long(words: list[str]) -> None:
    assert all(len(line) <= WIDTH for line in wrapped(" ".join(words), "error: ", width=WIDTH))


def test_a_command_in_quotes_stays_on_one_line() -> None:
    command = "'fusion down -d production'"
    for length in range(40, 80):
        lines = list(wrapped(f"{'x' * length} shut it down with {command}", width=WIDTH))
        assert any(command in line for line in lines)


def test_an_error_is_broken_between_words(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(output, "error_width", lambda: WIDTH)
    sentence = "hosts[0].memory: 'lots' is not a size; use a value such as 128GiB or 64GiB " * 3
    output.error(InvalidInput(sentence))
    lines = capsys.readouterr().err.splitlines()
    assert max(map(len, lines)) <= WIDTH
    assert " ".join(lines).split() == f"error: {sentence}".split()


@pytest.mark.parametrize("count", [8, 1_000])
def test_a_long_text_does_not_cut_the_steps_of_a_launch(count: int) -> None:
    console = Console(file=io.StringIO(), width=WIDTH)
    display = LaunchDisplay(console)
    for step in (LaunchStep.HOSTS, LaunchStep.VMS):
        display.update(LaunchProgress(step, 1, count, "a sentence that is too long " * 4))
    with console.capture() as captured:
        console.print(display.render())
    lines = captured.get().splitlines()
    assert len(lines) == len(TITLES)
    for title, line in zip(TITLES.values(), lines, strict=True):
        assert title in line
        assert len(line) <= WIDTH
    assert f"1/{count}" in lines[2]


def test_long_names_are_shortened_before_columns_are_left_out() -> None:
    names = [f"a-cluster-with-a-long-name-{place}-of-its-own" for place in range(12)]
    table = [
        Column("CLUSTER", names, shortest=10),
        Column("MEMORY", ["84 %"] * 12, right=True),
        Column("FULLEST HOST", ["h" * 30] * 12, dispensable=1),
    ]
    assert [line.split()[0] for line in lines(table, 90)] == ["CLUSTER", *names]
    heading, *rows = lines(table, 70)
    assert heading.split() == ["CLUSTER", "MEMORY", "FULLEST", "HOST"]
    assert rows[0].startswith("a-cluster-with-…")
    assert max(map(len, rows)) <= 70
    assert len({row.split()[0] for row in rows}) == 12
    assert next(lines(table, 40)).split() == ["CLUSTER", "MEMORY"]


CELLS = st.lists(st.text("abc", min_size=1, max_size=20), min_size=1, max_size=8).map(" ".join)


@given(st.lists(st.tuples(CELLS, st.integers(0, 2)), max_size=10), st.integers(40, 120))
def test_a_cell_is_shown_whole_or_is_a_detail_that_is_named(cells, width):
    table = [Column("NAME", ["n" * 20])]
    table += [Column(f"T{k}", [text], dispensable=rank) for k, (text, rank) in enumerate(cells)]
    found = list(lines(table, width))
    assert max(map(len, found)) <= width
    shown, _, note = " ".join(" ".join(found).split()).partition("Hidden columns:")
    for column in table:
        if column.title in note:
            assert column.dispensable and column.title not in shown
        else:
            assert column.title in shown and column.cells[0] in shown


@pytest.mark.parametrize(
    ("width", "expected"),
    [
        (62, ["VM    OUTCOME" + " " * 45 + "AT", f"db-1  {'x' * 50}  0:01"]),
        (
            61,
            [
                "VM    OUTCOME",
                f"db-1  {'x' * 50}",
                "Hidden columns: AT (use --json or a wider terminal)",
            ],
        ),
        (55, ["VM    AT", "db-1  0:01", "  OUTCOME:", f"    {'x' * 50}"]),
    ],
)
def test_details_are_hidden_before_a_result_moves_below_its_row(width, expected):
    table = [
        Column("VM", ["db-1"]),
        Column("OUTCOME", ["x" * 50]),
        Column("AT", ["0:01"], dispensable=1),
    ]
    assert list(lines(table, width)) == expected


def test_an_empty_column_is_hidden_before_any_detail():
    table = [Column("VM", ["db-1"]), Column("AT", ["0:01"], dispensable=1), Column("WHY", [""])]
    assert list(lines(table, 15)) == ["VM    AT    WHY", "db-1  0:01"]
    assert list(lines(table, 14))[:2] == ["VM    AT", "db-1  0:01"]


def test_chinese_takes_two_places():
    table = [Column("NAME", ["升级前", "first"]), Column("SIZE", ["1", "2"])]
    assert list(lines(table, 80)) == ["NAME    SIZE", "升级前  1", "first   2"]


@pytest.mark.parametrize("length", [30, 60])
def test_a_table_of_the_manual_breaks_no_name(length):
    words = ["m" * length, "l" * 25, *["meaning"] * 12]
    console = Console(file=io.StringIO(), width=WIDTH)
    console.print(
        Page(f"| a | b | c |\n|-|-|-|\n| {words[0]} | {words[1]} | {' '.join(words[2:])} |")
    )
    assert [word for word in console.file.getvalue().split() if len(word) > 2] == words
