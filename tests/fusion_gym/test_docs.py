"""The example of docs/guides/policies.md runs as it is."""

import re
from pathlib import Path

import pytest

pytestmark = pytest.mark.real_defaults

TEXT = (Path(__file__).parents[2] / "docs" / "guides/policies.md").read_text(encoding="utf-8")
EXAMPLES = re.findall(r"```python\n(.*?)```", TEXT.partition("## Training agents")[2], re.S)
assert EXAMPLES


@pytest.mark.parametrize("example", EXAMPLES)
def test_an_example_runs(example, capsys):
    exec(compile(example, "docs/guides/policies.md", "exec"), {"__name__": "example"})
    assert capsys.readouterr().out.startswith("[")
