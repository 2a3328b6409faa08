"""Experiments with real programs, on a machine that may be busy or lack the programs."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.programs.permission import check_machine
from cluster.programs.tool_paths import find_tool
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, Judgement
from fusion.errors import Refused

#: Programs of the packaged scenarios.
_NEEDED = {
    "etcd": ("etcd", "etcdctl"),
    "redis": ("redis-server", "redis-cli"),
    "keepalived": ("keepalived", "haproxy"),
    "patroni": ("etcd", "patroni", "psql"),
}


def need_namespaces() -> None:
    """Skip the test if this machine cannot run programs."""
    try:
        check_machine()
    except Refused as refusal:
        pytest.skip(str(refusal))


def allowed(loaded: Loaded) -> Loaded:
    """Return ``loaded`` with consent to its programs; skip the test if they cannot run."""
    if loaded.datacenter.programs is None:
        return loaded
    need_namespaces()
    name = loaded.datacenter.name
    missing = [program for program in _NEEDED.get(name, ()) if find_tool(program) is None]
    if name == "patroni" and not any(Path("/usr/lib/postgresql").glob("*/bin/postgres")):
        missing.append("postgres")
    if missing:
        pytest.skip(f"not installed: {', '.join(missing)}")
    return replace(loaded, run_programs=True)


def run_once(loaded: Loaded) -> Evidence:
    """Return the evidence of a simulated run without a control, which would double its time."""
    return carry_out(allowed(loaded), control=NO_CONTROL)


def assert_held(evidence: Evidence) -> None:
    """Assert that all findings passed, and the verdict too unless the machine was too slow."""
    verdict, programs = evidence.verdict, evidence.run.programs
    assert [it for it in verdict.findings if it.judgement is not Judgement.PASS] == [], verdict.why
    if programs is not None and programs.doubt:
        assert (verdict.judgement, verdict.why) == (Judgement.INCONCLUSIVE, programs.doubt)
    else:
        assert verdict.judgement is Judgement.PASS, verdict
