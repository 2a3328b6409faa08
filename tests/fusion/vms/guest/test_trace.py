"""Format of traces, and synthetic traces."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.seeds import generator
from fusion.errors import InvalidInput
from fusion.vms.guest.trace import format_trace, parse_trace, synthetic_traces


@given(st.binary(min_size=1, max_size=300).map(lambda raw: bytes(byte % 101 for byte in raw)))
def test_written_traces_are_read_back(percents: bytes) -> None:
    assert parse_trace(format_trace(percents), "t") == percents


@given(st.lists(st.floats(0, 100), min_size=1, max_size=50), st.data())
def test_fractions_keep_their_precision(percents: list[float], data: st.DataObject) -> None:
    lines = ["cpu"] * data.draw(st.booleans())
    for percent in percents:
        lines += data.draw(st.sampled_from([[], ["# comment"], [""]]))
        lines.append(f"{percent!r}{data.draw(st.sampled_from(['', '%', ' %']))}")
    assert list(parse_trace("\n".join(lines), "t")) == percents


@pytest.mark.parametrize(
    ("text", "percents"),
    [
        ("1\n2\n3\n", [1, 2, 3]),
        ("1\n2\n3", [1, 2, 3]),
        ("1\n2\n\n \n", [1, 2]),
        ("1\r\n100\r\n", [1, 100]),
        (" 7 \n\t0\n", [7, 0]),
        ("007\n0000000050\n", [7, 50]),
        ("0\n", [0]),
        ("12.5\n35.4166667\n.5\n1e-05\n", [12.5, 35.4166667, 0.5, 1e-05]),
        ("12%\n12.5 %\n", [12, 12.5]),
        ("cpu\n1\n2\n", [1, 2]),
        ("cpu;\n1;\n2;\n", [1, 2]),
        ('"CPU usage (%)"\n"1.0"\n', [1]),
        ("# of web-1\n\n\ncpu\n\n1\n\n2  # noon\n# night\n3\n", [1, 2, 3]),
    ],
)
def test_common_forms_of_lines(text: str, percents: list[int]) -> None:
    assert list(parse_trace(text, "t")) == percents


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "web-1 is empty; it needs one CPU percentage per line"),
        ("\n \n", "web-1 is empty; it needs one CPU percentage per line"),
        ("cpu\n", "web-1 has no percentages; it needs one CPU percentage per line"),
        ("5\n-3\n", "web-1, line 2: a load of -3 % is negative; must be from 0 to 100"),
        ("5\n101\n", "web-1, line 2: a load of 101 % is over 100; must be from 0 to 100"),
        ("5\n100.5\n", "web-1, line 2: a load of 100.5 % is over 100; must be from 0 to 100"),
        (
            "5\n\n\n6\n",
            "web-1, line 3 is blank, as is the previous line; fill in any missing samples, or "
            "delete the lines",
        ),
        (
            "12,5 %\n",
            "web-1, line 1: '12,5 %' has a decimal comma; use 12.5 (to convert the whole file: tr "
            ", . < FILE)",
        ),
        (
            "0,12\n",
            "web-1, line 1: '0,12' contains a comma; if it is a decimal comma, use 0.12 (to "
            "convert the whole file: tr , . < FILE); if it separates columns, keep only the "
            "percentage column (cut -d , -f 2 FILE)",
        ),
        (
            "time;cpu\n0;12\n",
            "web-1, line 1: 'time;cpu' has several columns, but a trace has only one; keep the "
            "percentage column, for example with: cut -d ';' -f 2 FILE",
        ),
        (
            "1\t2\n",
            "web-1, line 1: '1\\t2' has several columns, but a trace has only one; keep the "
            "percentage column, for example with: cut -f 2 FILE",
        ),
        ("1_0\n", "web-1, line 1: '1_0' is not a percentage from 0 to 100"),
        ("+1\n", "web-1, line 1: '+1' is not a percentage from 0 to 100"),
        ("٣\n", "web-1, line 1: '٣' is not a percentage from 0 to 100"),
        ("1\n#N/A\n", "web-1, line 2: '#N/A' is a spreadsheet error; replace it with a percentage"),
        ("NaN\n1\n", "web-1, line 1: 'NaN' is not a percentage from 0 to 100"),
        ("cpu\nmem\n", "web-1, line 2: 'mem' is not a percentage from 0 to 100"),
    ],
)
def test_a_mistake_names_file_and_line(text: str, sentence: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        parse_trace(text, "web-1")
    assert str(refused.value) == sentence


def test_a_number_of_thousands_of_digits_is_over_100() -> None:
    with pytest.raises(InvalidInput, match=r"line 1: .* is over 100"):
        parse_trace("9" * 10_000 + "\n", "t")


def test_synthetic_traces_depend_on_the_generator_alone() -> None:
    first = synthetic_traces(20, 50, generator(7, "traces"))
    assert first == synthetic_traces(20, 50, generator(7, "traces"))
    assert first != synthetic_traces(20, 50, generator(8, "traces"))
    assert [len(trace) for trace in first] == [50] * 20


@pytest.mark.seeds(*range(5))
def test_synthetic_traces_resemble_planetlab(seed: int) -> None:
    traces = synthetic_traces(1052, 288, generator(seed, "traces"))
    load = np.array([list(trace) for trace in traces])
    assert load.mean() == pytest.approx(12.3, abs=0.7)
    assert load.std() == pytest.approx(17.1, abs=0.8)
    assert load.max() <= 100
    # A heavy tail: half the samples are small, a few near everything.
    assert np.quantile(load, 0.5) == pytest.approx(6, abs=1)
    assert np.quantile(load, 0.99) > 75
    # The level of a VM is stable: a sample predicts much of its next one.
    now, later = load[:, :-1].ravel(), load[:, 1:].ravel()
    assert np.corrcoef(now, later)[0, 1] > 0.6
    # Beyond the VM's own mean it predicts little, as in the real set.
    own = load - load.mean(axis=1, keepdims=True)
    assert 0.03 < np.corrcoef(own[:, :-1].ravel(), own[:, 1:].ravel())[0, 1] < 0.3


def test_small_sets_have_the_mean_of_the_large() -> None:
    for seed in range(5):
        traces = synthetic_traces(16, 288, generator(seed, "traces"))
        assert np.mean([list(trace) for trace in traces]) == pytest.approx(12.3, abs=1.5)


@pytest.mark.parametrize(("count", "samples"), [(0, 1), (1, 0), (-1, 5)])
def test_an_empty_set_is_refused(count: int, samples: int) -> None:
    with pytest.raises(InvalidInput, match="at least 1"):
        synthetic_traces(count, samples, generator(1, "traces"))
