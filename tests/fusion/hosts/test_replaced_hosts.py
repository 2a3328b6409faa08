"""A launch takes hosts from the history of a datacenter, so no code may replace its hosts alone."""

import ast
import re
from pathlib import Path

ROOT = Path(__file__).parents[3]
DATACENTERS = re.compile(r"(datacenter|launched|running|described|settled|present)$")


def mistakes_in(text: str) -> list[int]:
    return [
        node.lineno
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call)
        and {"hosts", "host_history"} & {each.arg for each in node.keywords} == {"hosts"}
        and ast.unparse(node.func) == "replace"
        and DATACENTERS.search(ast.unparse(node.args[0]))
    ]


def test_hosts_are_replaced_only_together_with_their_history() -> None:
    assert mistakes_in("replace(world.datacenter, hosts=())") == [1]
    for file in (*ROOT.glob("cluster/**/*.py"), *ROOT.glob("fusion/**/*.py")):
        text = file.read_text("utf-8")
        if " hosts=" in text and "replace(" in text:
            assert mistakes_in(text) == [], f"{file}: use Datacenter.with_hosts"
