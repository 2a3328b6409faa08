"""Each key of a file either carries over to other hardware, or is dropped with a part."""

from __future__ import annotations

import pytest

from cluster.files.datacenter.designs.keys import REASONS, TIES, Part
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from cluster.files.datacenter.schema.unknown_keys import entries_of

KINDS = {".".join(place).replace("[]", ""): kind for place, kind in entries_of(DatacenterFile)}


@pytest.mark.parametrize("path", TIES)
def test_each_key_is_classified(path: str) -> None:
    later_names = () if path else LATER_NAMES
    assert set(TIES[path]) == {*KINDS[path].key_names(), *later_names}


def test_each_part_that_is_listed_has_a_reason() -> None:
    assert set(REASONS) == set(Part) - {Part.FILE}
