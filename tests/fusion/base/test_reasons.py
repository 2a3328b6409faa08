"""Chained reasons name their subject once."""

import pytest

from fusion.base.reasons import LackOfRoom, about, is_lack_of_room


@pytest.mark.parametrize(
    ("reason", "alone", "chained"),
    [
        ("VM web is paused", "VM web is paused", "not moved: VM web is paused"),
        ("VM 'web' not found", "VM 'web' not found", "not moved: VM 'web' not found"),
        ("web-2 is off", "web: web-2 is off", "VM web stayed: web-2 is off"),
        ("web.0 is full", "web: web.0 is full", "VM web stayed: web.0 is full"),
    ],
)
def test_the_subject_is_added_only_where_it_is_missing(reason, alone, chained):
    assert about("web", reason) == alone
    assert about("web", reason, "VM web stayed", "not moved") == chained


def test_a_reason_keeps_its_kind():
    assert is_lack_of_room(about("web", LackOfRoom("no room")))
