"""The interfaces in ``Core`` can be followed, and docs/internals/architecture.md lists them."""

import re
import tomllib
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[4]
VRM = ROOT / "cluster/roles/vrm"
INTERFACES = sorted(path.stem for path in VRM.glob("interfaces/[a-z]*.py"))


@cache
def sources():
    """Return the text of each of the VRM's files, with the layer that it is in."""
    return [
        (path.relative_to(VRM).parts[0].removesuffix(".py"), path.read_text("utf-8"))
        for path in VRM.rglob("*.py")
    ]


def depths():
    """Return each layer's distance from the top. It may import only those that are deeper."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    contracts = settings["tool"]["importlinter"]["contracts"]
    (layers,) = (it["layers"] for it in contracts if it.get("containers") == ["cluster.roles.vrm"])
    return {name: depth for depth, row in enumerate(layers) for name in row.split(" | ")}


def documented():
    """Return the owner and then the callers of each interface, as the table has them."""
    page = (ROOT / "docs/internals/architecture.md").read_text("utf-8")
    rows = re.findall(r"^\| `core\.(\w+)` \|(.*)\|.*\|$", page, re.M)
    return {name: re.findall(r"`(\w+)`", layers) for name, layers in rows}


def subclasses_of(interface):
    """Return the layer of each explicit subclass."""
    text = (VRM / f"interfaces/{interface}.py").read_text("utf-8")
    (name,) = re.findall(r"^class (\w+)\(ABC\):", text, re.M)
    subclass = re.compile(rf"^class \w+\(.*\b{name}\):", re.M)
    return [layer for layer, source in sources() for _ in subclass.findall(source)]


def test_the_table_has_all_interfaces():
    assert [*documented()] == INTERFACES


@pytest.mark.parametrize("interface", INTERFACES)
def test_an_interface_has_a_null_object_and_its_documented_owner(interface):
    owner, *_ = documented()[interface]
    assert sorted(subclasses_of(interface)) == sorted(["interfaces", owner])


@pytest.mark.parametrize("interface", INTERFACES)
def test_the_table_has_all_callers_that_may_not_import_the_owner(interface):
    (owner, *listed), depth = documented()[interface], depths()
    call = re.compile(rf"core\.{interface}\b(?! =)")
    callers = {layer for layer, source in sources() if call.search(source)} - {owner}
    assert listed == sorted(layer for layer in callers if depth[layer] >= depth[owner])
    assert listed, "its callers can import the owner, and need no interface"
