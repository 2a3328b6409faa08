"""Agreement of the reference with the schema: its examples load, and its list of keys is fresh."""

import re
import runpy
from pathlib import Path

import pytest

from cluster.cli.manual.pages import pages
from cluster.files.datacenter import load

pytestmark = pytest.mark.real_defaults

REFERENCE = Path(__file__).parents[4] / "docs" / "reference/datacenter-file.md"
KEYS = REFERENCE.with_name("file-keys.md").read_text(encoding="utf-8")
#: Pages whose examples are whole files too.
PAGES = [REFERENCE, pages()["model"]]
EXAMPLES = [
    example
    for page in PAGES
    for example in re.findall(r"```yaml\n(.*?)```", page.read_text(encoding="utf-8"), re.DOTALL)
]


@pytest.mark.parametrize("example", EXAMPLES, ids=[text.split("\n")[0] for text in EXAMPLES])
def test_an_example_is_a_whole_file(example: str, tmp_path: Path) -> None:
    path = tmp_path / "example.yaml"
    path.write_text(example, encoding="utf-8")
    assert load(str(path)).hosts


def test_the_reference_of_keys_is_fresh() -> None:
    script = runpy.run_path(str(REFERENCE.parents[2] / "scripts" / "write_file_keys.py"))
    assert script["reference"]() == KEYS, "run scripts/write_file_keys.py"


def test_defaults_are_those_that_the_reference_states(tmp_path: Path) -> None:
    tiny = next(text for text in EXAMPLES if text.startswith("datacenter: tiny"))
    path = tmp_path / "tiny.yaml"
    path.write_text(tiny, encoding="utf-8")
    datacenter = load(str(path))
    host, vm = datacenter.hosts[0], datacenter.vms[0].spec
    assert default("Datacenter file", "tick") == "the heartbeat interval"
    assert datacenter.tick_s == datacenter.heartbeat_interval_s
    assert default("Datacenter file", "seed") == f"`{datacenter.seed}`"
    assert default("Datacenter file", "clusters").endswith(datacenter.clusters[0].name)
    path.write_text(f"{tiny}platform: none\n", encoding="utf-8")
    quick = load(str(path)).vms[0].spec
    both = "`{:g}s`; `{:g}s` on platform `none`"
    assert default("`vms[]`", "boot") == both.format(vm.boot_s, quick.boot_s)
    assert default("`vms[]`", "shutdown") == both.format(vm.shutdown_s, quick.shutdown_s)
    assert default("`hosts[]`", "rack") == f"`{host.rack}`"
    assert default("`hosts[]`", "mhz") == f"`{host.core_mhz:g}`"
    assert default("`hosts[].dom0`", "vcpus") == f"`{host.dom0.vcpus}`"
    assert default("`hosts[].dom0`", "memory") == f"`{host.dom0.memory_bytes >> 30}GiB`"


def default(heading: str, key: str) -> str:
    section = KEYS.partition(f"# {heading}\n")[2]
    return section.partition(f"\n| `{key}` | ")[2].split(" | ")[1]
