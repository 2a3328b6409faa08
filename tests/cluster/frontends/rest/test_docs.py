"""The page on the REST interface against the source."""

import re
from pathlib import Path

import pytest

from cluster.frontends.accounts.rights import BUILT_IN_ROLES, Right
from cluster.frontends.http import errors

pytestmark = pytest.mark.real_defaults

PAGE = (Path(__file__).parents[4] / "docs" / "guides/rest.md").read_text(encoding="utf-8")


def test_page_has_every_error_code_right_and_role():
    source = Path(errors.__file__).read_text(encoding="utf-8")
    codes = re.findall(r'\((\d{3}), "(\d{8})"', source)
    assert len(codes) == 11
    assert all(f"| {status} | `{code}` |" in PAGE for status, code in codes)
    assert all(f"| `{right}` |" in PAGE for right in Right)
    assert all(f"`{role}`" in PAGE for role in BUILT_IN_ROLES)
