"""Print the mutants of the functions in the modules of ``rules.toml``, as lines of JSON.

Needs ``cosmic-ray``. Of its replacements for an operator only the nearest are taken. It has none
that leave out a rule, so these are added: without one operand, a guard, a filter or a check.
"""

from __future__ import annotations

import ast
import json
import re
import tomllib
from collections.abc import Iterator
from copy import copy
from itertools import takewhile
from operator import eq
from pathlib import Path
from typing import Any

import parso
from cosmic_ray.ast import ast_nodes
from cosmic_ray.plugins import get_operator, operator_names

OPERATORS = re.compile(
    r"core/(AddNot|Replace(True|False|And|Or|Break|Continue)With.*|.*_Delete_(Not|Invert|USub)"
    r"|.*Operator_(Add_Sub|Sub_Add|Mul_Div|Div_Mul|FloorDiv_Mul|BitAnd_BitOr|BitOr_BitAnd"
    r"|Eq_NotEq|NotEq_Eq|Is_IsNot|IsNot_Is|Lt_LtE|LtE_Lt|Gt_GtE|GtE_Gt))"
)
Position = tuple[int, int]
Edit = tuple[Position, Position, str]


def span(node: Any) -> tuple[Position, Position]:
    return (node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset)


def replacements(source: str) -> Iterator[Edit]:
    operators = [get_operator(name)() for name in operator_names() if OPERATORS.fullmatch(name)]
    for node in ast_nodes(parso.parse(source)):
        for operator in operators:
            for index, _ in enumerate(operator.mutation_positions(node)):
                mutated = operator.mutate(copy_tree(node), index)
                old, new = node.get_code(include_prefix=False), mutated.get_code()
                prefix = node.get_first_leaf().prefix
                yield trim(node.start_pos, old, new.removeprefix(prefix))


def copy_tree(node: Any) -> Any:
    copied = copy(node)
    if hasattr(node, "children"):
        copied.children = [copy_tree(child) for child in node.children]
    return copied


def trim(start: Position, old: str, new: str) -> Edit:
    """Return the edit from ``old`` to ``new``, without their common start and end."""

    def after(text: str) -> Position:
        lines = text.split("\n")
        return start[0] + len(lines) - 1, len(lines[-1]) + (start[1] if len(lines) == 1 else 0)

    head = sum(takewhile(bool, map(eq, old, new)))
    tail = sum(takewhile(bool, map(eq, old[head:][::-1], new[head:][::-1])))
    return after(old[:head]), after(old[: len(old) - tail]), new[head : len(new) - tail]


def omissions(node: ast.AST) -> Iterator[Edit]:
    match node:
        case ast.BoolOp(op, values):
            for dropped in values:
                kept = ast.BoolOp(op, [one for one in values if one is not dropped])
                yield *span(node), f"({ast.unparse(kept)})"
        case ast.BinOp(left, ast.BitAnd() | ast.BitOr(), right) | ast.Call(
            ast.Name("min" | "max"), [left, right], []
        ):
            yield *span(node), f"({ast.unparse(left)})"
            yield *span(node), f"({ast.unparse(right)})"
        case ast.If(test, [*_, ast.Return() | ast.Raise() | ast.Continue() | ast.Break()], []):
            yield *span(test), "False"
        case ast.comprehension(ifs=[test]):
            yield *span(test), "True"
        case ast.AugAssign(op=ast.BitAnd() | ast.BitOr()):
            yield *span(node), "pass"
        case ast.Expr(ast.Call(called) | ast.Await(ast.Call(called))):
            if re.search("check|fence|bar|forbid|freeze|raise|accept|sleep", ast.unparse(called)):
                yield *span(node), "pass"


def exempt(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the parts of ``node`` that hold no rule: texts, annotations and assertions."""
    match node:
        case ast.JoinedStr() | ast.Raise() | ast.Assert() | ast.keyword("strict") | ast.arg():
            yield node
        case ast.AnnAssign(annotation=part) | ast.FunctionDef(returns=ast.expr() as part):
            yield part
        case ast.IfExp(body=ast.JoinedStr() | ast.Constant(str())):
            yield node


def mutants(path: str) -> Iterator[dict[str, Any]]:
    source = Path(path).read_text()
    nodes = list(ast.walk(ast.parse(source)))
    functions = [one for one in nodes if isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef)]
    bodies = [(span(one.body[0])[0], span(one)[1]) for one in functions]
    skipped = [span(part) for node in nodes for part in exempt(node)]
    statements = [span(one) for one in nodes if isinstance(one, ast.stmt)]
    edits = {*replacements(source), *(edit for node in nodes for edit in omissions(node))}
    for start, end, new in sorted(edits):
        inside, exempted, around = (
            [first for first, last in spans if first <= start and end <= last]
            for spans in (bodies, skipped, statements)
        )
        if inside and not exempted:
            lines = list(range(max(around)[0], end[0] + 1))
            yield {"path": path, "start": start, "end": end, "new": new, "lines": lines}


if __name__ == "__main__":
    for area, rules in tomllib.loads(Path(__file__).with_name("rules.toml").read_text()).items():
        for module in rules["modules"]:
            for mutant in mutants(module):
                print(json.dumps({"area": area, **mutant}))
