"""Campaigns send the policy files that their process has used, so each test begins without any."""

import pytest

from cluster.runtime.policies import files


@pytest.fixture(autouse=True)
def no_policy_files(monkeypatch):
    monkeypatch.setattr(files, "_texts", {})
    monkeypatch.setattr(files, "_models", set())
