"""Options of ``volume limit`` and ``volume load``, and the output of ``volume audit``."""

from __future__ import annotations

import pytest

from cluster.api.operations.volume_audit import audit_row
from cluster.cli.resources import volume_audit
from cluster.rpc.v1.volume_audit_pb2 import AuditVolumesAnswer
from tests.support.commands.cli_output import Fusion


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ("limit v --total-rate fast", "--total-rate: "),
        ("limit v --total-iops 0", "--total-iops"),
        ("load v --reads 70", "--reads: requires --iops or --rate"),
        ("load v --profile desktop --iops 5", "--profile: can't be combined with --iops"),
        ("load v --profile desktp", "--profile: 'desktp' is not a disk load"),
    ],
)
def test_bad_options_are_named(fusion: Fusion, words: str, sentence: str) -> None:
    result = fusion("volume", *words.split())
    assert result.code == 2 and sentence in result.err


def test_an_audit_with_findings_fails(fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> None:
    answer = AuditVolumesAnswer(volumes=3, hosts=1, arrays=1, changing=["web"])
    answer.silent.add(party="cna-02", reason="it is not responding")
    answer.differences.add(party="san-1", vm="db", aspect="swap file", stored="1 GiB", found="none")
    monkeypatch.setattr(volume_audit, "ask", lambda *_: audit_row(answer))
    result = fusion("volume", "audit")
    assert result.code == 1 and result.out.splitlines()[2:] == [
        "Not compared with cna-02: it is not responding.",
        "Skipped because they are being modified: web.",
        "3 volumes compared with 1 array and 1 host: 1 difference.",
    ]
    document = fusion("volume", "audit", "--json").document
    assert not document["agrees"] and document["differences"][0]["volume"] is None
