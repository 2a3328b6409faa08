"""Names in sentences: lists of them, and suggestions for misspelt ones."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.names import capitalised, closest, format_names, is_misspelt, suggestion

HOSTS = [f"cna-{number:02d}" for number in range(1, 9)]


@pytest.mark.parametrize(
    ("written", "possible", "name"),
    [
        ("cna-9", HOSTS, "cna-08"),
        ("cna-9", [*HOSTS, "cna-09"], "cna-09"),
        ("cna-1", HOSTS, "cna-01"),
        ("CNA-03", HOSTS, "cna-03"),
        ("cna03", HOSTS, "cna-03"),
        ("can-03", HOSTS, "cna-03"),
        ("nope", ["web-01"], None),
        ("r2-h9", ["r1-h9", "r2-h1", "r2-h8"], "r2-h8"),
        ("", HOSTS, None),
        ("cna-01", [], None),
        ("crash", ["vrm_crash_x", "host_crash", "vrm_crash"], "vrm_crash_x"),
        ("Production", ["production", "test"], "production"),
    ],
)
def test_the_closest(written: str, possible: list[str], name: str | None) -> None:
    assert closest(written, possible) == name


@given(st.sampled_from(HOSTS), st.integers(0, 4))
def test_zeros_before_a_number_do_not_matter(host: str, zeros: int) -> None:
    assert closest(f"cna-{'0' * zeros}{int(host[4:])}", HOSTS) == host


def test_a_suggestion_ends_the_sentence_about_a_misspelt_name() -> None:
    assert suggestion("cna-9", HOSTS, "see the list") == f"did you mean {closest('cna-9', HOSTS)}?"
    assert suggestion("nope", HOSTS, "see the list") == "see the list"


def test_of_many_names_the_first_are_listed_and_the_others_counted() -> None:
    assert format_names(["a", "b"], most=2) == "a, b"
    assert format_names(["a", "b", "c", "d"], most=2) == "a, b and 2 more"


@pytest.mark.parametrize(
    ("written", "name", "expected"),
    [
        ("memroy", "memory", True),
        ("CNA9", "cna-08", True),
        ("restartPriority", "restart_priority", True),
        ("datastxxe", "datastore", True),
        ("capacxxy", "capacity", False),
        ("vms_lost", "hosts_lost", False),
        ("backup", "rack", False),
    ],
)
def test_a_similar_name_is_not_a_misspelt_one(written, name, expected):
    assert is_misspelt(written, name) == expected


@pytest.mark.parametrize(
    ("clause", "sentence"),
    [("a VM waits", "A VM waits"), ("VM db", "VM db"), ("vSAN uses", "vSAN uses"), ("", "")],
)
def test_a_sentence_keeps_the_capitals_of_names(clause, sentence):
    assert capitalised(clause) == sentence
