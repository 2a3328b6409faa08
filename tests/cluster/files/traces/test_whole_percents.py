"""The fast reader of trace folders agrees with the general one, or leaves them to it."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.traces.whole_percents import _parsed, read_whole_percents
from fusion.errors import InvalidInput
from fusion.vms.guest.trace import parse_trace

lines = st.one_of(
    st.integers(0, 100).map(str),
    st.sampled_from(["", "101", "300", "0100", "1 ", "7%", "-1", "x", "12.5", "007"]),
)


@given(st.lists(lines, min_size=1, max_size=6))
def test_numbers_are_read_like_by_the_general_reader(written):
    text = "".join(f"{line}\n" for line in written)
    found = _parsed(np.frombuffer(text.encode(), np.uint8))
    if found is not None:
        assert bytes(found) == bytes(parse_trace(text, "trace"))
    elif all(line.isdigit() and len(line) <= 3 for line in written):
        with pytest.raises(InvalidInput):
            parse_trace(text, "trace")


def traces(folder, count=None):
    found = read_whole_percents(folder, count)
    return found and [list(each) for each in found.traces()]


def test_other_folders_are_left_to_the_general_reader(tmp_path):
    assert traces(tmp_path / "missing") is None
    assert traces(tmp_path) is None
    (tmp_path / "a").write_text("1\n2\n")
    assert traces(tmp_path) == [[1, 2]]
    assert traces(tmp_path, 2) is None
    (tmp_path / "b").write_text("3\n")
    assert traces(tmp_path) == [[1, 2], [3]]
    (tmp_path / "b").write_text("3\n4")  # without the last line end
    assert traces(tmp_path) == [[1, 2], [3, 4]]
    assert traces(tmp_path, 1) == [[1, 2]]
    (tmp_path / "b").write_bytes("3\n4\n".encode("utf-16"))
    assert traces(tmp_path) is None
