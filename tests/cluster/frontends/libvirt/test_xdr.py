"""Packing and unpacking of each layout in the table."""

from __future__ import annotations

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.frontends.libvirt.protocol.procedures import LAYOUTS
from cluster.frontends.libvirt.protocol.xdr import LONGEST_LIST, LONGEST_TEXT, Codec, XdrError
from tests.cluster.frontends.libvirt.layouts import lines, record_of

LAYOUT_TEXTS = sorted({text for _, *texts in lines() for text in texts if text})


@given(st.data(), st.sampled_from(LAYOUT_TEXTS))
def test_each_layout_unpacks_what_it_has_packed(data: st.DataObject, fields: str) -> None:
    value = data.draw(record_of(fields))
    codec = LAYOUTS.record(fields)
    packed = codec.packed(value)
    assert codec.unpack(bytes(packed), 0) == (value, len(packed))
    assert len(packed) % 4 == 0


@given(st.data(), st.sampled_from(LAYOUT_TEXTS))
def test_part_of_a_message_is_no_message(data: st.DataObject, fields: str) -> None:
    codec = LAYOUTS.record(fields)
    packed = bytes(codec.packed(data.draw(record_of(fields))))
    # The last bytes may only fill up a text.
    kept = data.draw(st.integers(0, max(0, len(packed) - 4)))
    with pytest.raises(XdrError):
        codec.value(packed[:kept])


@given(st.binary(max_size=200), st.sampled_from(LAYOUT_TEXTS))
def test_noise_is_refused_or_read(noise: bytes, fields: str) -> None:
    with suppress(XdrError):
        LAYOUTS.record(fields).value(noise)


@pytest.mark.parametrize(
    ("fields", "value", "expected"),
    [
        ("a:int b:uint", (-1, 1), "ffffffff 00000001"),
        ("a:hyper", (-2,), "ffffffff fffffffe"),
        ("a:double", (1.0,), "3ff00000 00000000"),
        ("a:string", ("Zoë",), "00000004 5a6fc3ab"),
        ("a:opaque", (b"abcde",), "00000005 61626364 65000000"),
        ("a:string? b:string?", (None, ""), "00000000 00000001 00000000"),
        ("a:int[]", ([5, 6],), "00000002 00000005 00000006"),
        ("a:int[2]", ((5, 6),), "00000005 00000006"),
        ("a:chars", ("ab",), "00000002 00000061 00000062"),
    ],
)
def test_bytes_are_those_of_the_standard(fields: str, value: object, expected: str) -> None:
    assert LAYOUTS.record(fields).packed(value) == bytes.fromhex(expected)


def test_any_number_but_zero_means_that_a_value_is_present() -> None:
    """The library of Terraform's provider writes another one than 1."""
    assert LAYOUTS.record("a:int?").value(bytes.fromhex("01000000 00000007")) == (7,)


@pytest.mark.parametrize(
    ("fields", "most"), [("a:string", LONGEST_TEXT), ("a:int[]", LONGEST_LIST)]
)
def test_lengths_are_checked_before_anything_is_read(fields: str, most: int) -> None:
    codec: Codec = LAYOUTS.record(fields)
    with pytest.raises(XdrError, match="more than"):
        codec.value((most + 1).to_bytes(4) + bytes(40))
    with pytest.raises(XdrError, match="exceeds the limit"):
        codec.packed(("a" * (most + 1) if "string" in fields else range(most + 1),))
