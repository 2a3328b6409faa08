"""Names in any script, beside those that stay ASCII."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.valid_names import (
    composed,
    is_name,
    is_name_in_any_script,
    name_remedy,
    similar_name_in_any_script,
    usable_in_any_script,
)


@pytest.mark.parametrize(
    "name", ["数据库-01", "Сервер_1С", "Müller.old", "सेवा", "٣خادم", "数" * 21, "ü" * 31 + "a"]
)
def test_letters_marks_and_digits_of_any_script_make_a_name(name):
    assert is_name_in_any_script(name)
    assert not is_name(name)
    assert usable_in_any_script(name) == name


@pytest.mark.parametrize(
    "name",
    [
        *("数" * 21 + "a", "a" * 64, "", "-数", "\u093fa", "Mu\u0308ller"),
        *("数 据", "数/据", "数据（1）", "a\u202eb", "a\u200db", "a\u3164", "a²", "🙂", "a\udcff"),
    ],
    ids=ascii,
)
def test_other_texts_are_refused(name):
    assert not is_name_in_any_script(name)


@pytest.mark.parametrize(
    ("written", "name"),
    [
        ("Сервер 1С", "Сервер-1С"),
        ("（生产）数据库 - 01", "生产-数据库-01"),
        ("Mu\u0308ller", "Müller"),
        ("a" + "数" * 21, "a" + "数" * 20),
        ("🙂", ""),
    ],
)
def test_a_usable_name_keeps_its_script(written, name):
    assert usable_in_any_script(written) == name


@given(st.text())
def test_the_suggested_name_is_valid(written):
    assert is_name_in_any_script(similar_name_in_any_script(written))


def test_the_refusal_of_other_letters_says_which_names_can_have_them():
    assert name_remedy("Köln").startswith(
        "only services and VMs without programs can use non-ASCII"
    )
    assert name_remedy("a b").startswith("try a-b")
    assert composed("Ko\u0308ln") == "Köln"
