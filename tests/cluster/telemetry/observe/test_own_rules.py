"""The user's rule files are read as Prometheus reads them, or refused with file and cause."""

from __future__ import annotations

import shutil

import pytest

from cluster.telemetry.observe import programs
from cluster.telemetry.observe.own_rules import read_rule_files
from fusion.errors import InvalidInput, Refused

pytestmark = pytest.mark.skipif(shutil.which("promtool") is None, reason="needs Prometheus")

CLEAN = """\
groups:
  - name: mine
    rules:
      - alert: Größe
        expr: |
          up
            == 0
"""

KUBERNETES = "apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule\nspec: {groups: []}\n"


def group(rules, more=""):
    return f"groups:\n- name: g\n  rules: [{rules}]\n  {more}\n"


def groups_of(folder, content):
    file = folder / "mine.yaml"
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    (read,) = read_rule_files([file, folder / "." / "mine.yaml"])
    return read.groups


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
def test_encoding_and_line_ends_make_no_difference(tmp_path, encoding, line_end):
    content = f"---\n{CLEAN}".replace("\n", line_end).encode(encoding)
    rule = {"alert": "Größe", "expr": "up\n  == 0\n"}
    assert groups_of(tmp_path, content) == [{"name": "mine", "rules": [rule]}]


def test_values_stay_as_written_and_merges_are_resolved(tmp_path):
    rules = (
        "{alert: A, expr: 1, labels: &l {a: 1.50, b: yes}}, {alert: B, expr: up, labels: {<<: *l}}"
    )
    first, second = groups_of(tmp_path, group(rules))[0]["rules"]
    assert first["expr"] == "1"
    assert first["labels"] == second["labels"] == {"a": "1.50", "b": "yes"}


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("", "is empty"),
        ("# to do\n", "is empty"),
        ("groups: []", "has no rules"),
        ("groups:", "has no rules"),
        (group(""), "has no rules"),
        (group("~, {alert: A, expr: up}"), "empty rule"),
        ("groups: [", "is not valid YAML: line 1"),
        ("a: \x07", "is not valid YAML"),
        ("some text", "is not a Prometheus rule file"),
        ("- alert: A\n  expr: up", "is not a Prometheus rule file"),
        ("groups: 5", "line 1"),
        (KUBERNETES, "Kubernetes PrometheusRule"),
        (f"{CLEAN}---\n{CLEAN}", "several YAML documents"),
        (CLEAN.encode("latin-1"), "is not UTF-8 text"),
        (CLEAN.encode("utf-16-le"), "is not UTF-8 text"),
        (group("{alert: A, expr: up ==}"), 'line 3: group "g", rule 1, "A": could not parse'),
        (group("{alert: A}"), "expr"),
        (group("{alert: A, expr: up, fro: 1m}"), "line 3: unknown key 'fro'"),
        (group("{alert: A, expr: up, for: soon}"), "soon"),
        (group("{alert: A, expr: up, annotations: {a: '{{ nope }}'}}"), "nope"),
        (group("{alert: A, expr: 'up[5m]'}"), "returns a range"),
        (group("{alert: A, expr: up}", "limit: -1"), "whole number"),
    ],
)
def test_a_bad_file_is_named_with_the_cause(tmp_path, content, cause):
    with pytest.raises(InvalidInput) as raised:
        groups_of(tmp_path, content)
    assert str(raised.value).startswith(f"--rules {tmp_path / 'mine.yaml'}: ")
    assert cause in str(raised.value)


@pytest.mark.parametrize(("name", "cause"), [("none", "no such file"), (".", "not a regular file")])
def test_only_files_are_read(tmp_path, name, cause):
    with pytest.raises(InvalidInput, match=cause):
        read_rule_files([tmp_path / name])


def test_rules_need_prometheus_and_promtool(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(programs, "_MORE_FOLDERS", ())
    with pytest.raises(Refused, match="prometheus is not installed"):
        groups_of(tmp_path, CLEAN)
    (tmp_path / "prometheus").touch(0o755)
    with pytest.raises(Refused, match="promtool is needed"):
        groups_of(tmp_path, CLEAN)
