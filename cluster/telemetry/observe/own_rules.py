"""Reader of the user's own rule files, which ``--rules`` names.

Prometheus' ``promtool`` judges the rules. This module also refuses what that would accept and then
ignore, or fail on at each evaluation.
"""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml

from cluster.files.datacenter.reading.text import read_text
from cluster.telemetry.observe import programs, promql_text
from fusion.errors import InvalidInput

_MOST_BYTES = 16 << 20

#: Name of the copy that promtool checks, with which its messages begin.
_CHECKED = "rules.yaml"

#: Text with which promtool's messages begin, before the line and column that they may have.
_OF_CHECKED = re.compile(rf"^{re.escape(_CHECKED)}: (?:(\d+):\d+: )?")


@dataclass(frozen=True, slots=True)
class RuleFile:
    """A valid file with at least one rule. All values in its ``groups`` are text, or None."""

    path: Path
    groups: list[dict[str, Any]]


class _TextLoader(yaml.SafeLoader):
    """Reads values as Prometheus does: ``1.50`` and ``yes`` stay as they are written."""


def _construct_text(loader: _TextLoader, node: yaml.Node) -> Any:
    return loader.construct_yaml_str(node)


for _tag in ("bool", "int", "float", "timestamp", "value", "binary"):
    _TextLoader.add_constructor(f"tag:yaml.org,2002:{_tag}", _construct_text)


def read_rule_files(paths: Iterable[Path]) -> list[RuleFile]:
    """Return the files; one that is named twice counts once. Raises ``FusionError``."""
    found: dict[Path, RuleFile] = {}
    for path in paths:
        try:
            groups = _groups_in(_text_of(path))
        except InvalidInput as error:
            lines = (f"--rules {path}: {line}" for line in str(error).splitlines())
            raise InvalidInput("\n".join(lines)) from None
        found.setdefault(path.resolve(), RuleFile(path, groups))
    return list(found.values())


def _text_of(path: Path) -> str:
    try:
        if path.is_file():
            return read_text(path, _MOST_BYTES)
        path.stat()
    except FileNotFoundError:
        raise InvalidInput("no such file") from None
    except OSError as error:
        raise InvalidInput(f"cannot be read: {error.strerror}") from None
    raise InvalidInput("is not a regular file; pass --rules once for each rule file")


def _groups_in(text: str) -> list[dict[str, Any]]:
    document = _document_in(text)
    _check_with_promtool(text)
    # Prometheus 2 misreads an alias in place of an expression, so this copy has none.
    copied = json.loads(json.dumps(document["groups"] or []))
    groups = [group for group in copied if group and group.get("rules")]
    if not groups:
        raise InvalidInput("has no rules")
    for group in groups:
        _check_group(group)
    return groups


def _check_group(group: dict[str, Any]) -> None:
    if not (group.get("limit") or "0").isdecimal():
        raise InvalidInput(f"the limit of group {group['name']} must be a whole number")
    for rule in group["rules"]:
        if rule is None:
            raise InvalidInput(f"group {group['name']} has an empty rule; remove it")
        if promql_text.is_range(rule["expr"]):
            raise InvalidInput(
                f"the expression for {rule.get('alert') or rule['record']} returns a range, which "
                "rules can't evaluate; wrap it in a function such as max_over_time()"
            )


def _document_in(text: str) -> dict[str, Any]:
    try:
        documents = list(yaml.load_all(text, _TextLoader))
    except yaml.MarkedYAMLError as error:
        line = f"line {error.problem_mark.line + 1}: " if error.problem_mark else ""
        raise InvalidInput(f"is not valid YAML: {line}{error.problem}") from None
    except (yaml.YAMLError, RecursionError) as error:
        raise InvalidInput(f"is not valid YAML: {str(error).splitlines()[0]}") from None
    filled = [each for each in documents if each is not None]
    if not filled:
        raise InvalidInput("is empty")
    if any(isinstance(each, dict) and each.get("kind") == "PrometheusRule" for each in filled):
        raise InvalidInput(
            "is a Kubernetes PrometheusRule; save the contents of its 'spec' as a separate file "
            "that starts with 'groups:'"
        )
    first = documents[0]
    if len(filled) > 1 or first is None:
        raise InvalidInput(
            "has several YAML documents, but Prometheus reads only the first; merge their groups"
        )
    if not isinstance(first, dict) or "groups" not in first:
        raise InvalidInput("is not a Prometheus rule file; it must start with 'groups:'")
    return first


def _check_with_promtool(text: str) -> None:
    promtool = programs.require_promtool()
    with TemporaryDirectory(prefix="fusion-") as folder:
        Path(folder, _CHECKED).write_bytes(text.encode())
        try:
            done = subprocess.run(
                [promtool, "check", "rules", _CHECKED],
                cwd=folder,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                check=False,
            )
        except OSError as error:
            raise InvalidInput(f"cannot be checked by {promtool}: {error.strerror}") from None
    if done.returncode:
        reasons = dict.fromkeys(_reasons(done.stderr.decode(errors="replace")))
        raise InvalidInput("\n".join(reasons) or f"promtool exited with code {done.returncode}")


def _reasons(messages: str) -> Iterator[str]:
    """Yield the errors among promtool's ``messages``, without its headings."""
    for message in map(str.strip, messages.splitlines()):
        is_heading = message.endswith(("FAILED:", "unmarshal errors:"))
        if message and not is_heading:
            reason = _OF_CHECKED.sub(lambda it: f"line {it[1]}: " if it[1] else "", message)
            yield re.sub(r"field (\S+) not found in type \S+", r"unknown key '\1'", reason)
