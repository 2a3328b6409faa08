"""What the chart makes of the cluster that it is installed into: operators, and Secrets it has."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.helm.chart import (
    CHART,
    KEYS_GIVEN,
    NAMESPACE,
    RELEASE,
    Manifest,
    Values,
    helm,
    kinds,
    named,
    rendered,
)
from tests.helm.kubernetes_api import (
    KUBERAY,
    PROMETHEUS_OPERATOR,
    api_server,
    installed,
    upgraded,
)

OWNER = {"name": RELEASE, "namespace": NAMESPACE}


AUTO, KUBERAY_ON = {"kuberay": {"enabled": "auto"}}, {"kuberay": {"enabled": True}}
BOTH = {**KUBERAY, **PROMETHEUS_OPERATOR}

#: The head as the first release of the chart had it.
STATEFUL_HEAD = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "fusion.metadata" (list . "-head") | nindent 2 }}
spec:
  serviceName: {{ include "fusion.name" . }}-head
  replicas: 1
  selector: {matchLabels: {app.kubernetes.io/component: head}}
  template: {{- include "fusion.headPod" . | nindent 4 }}
"""


def kinds_in(
    operators: dict[str, list[str]],
    values: Values | None = None,
    held: list[Manifest] | None = None,
) -> set[str]:
    for one in held or ():  # as Helm marks what it has installed
        one["metadata"]["annotations"] = {
            **one["metadata"].get("annotations", {}),
            **{f"meta.helm.sh/release-{key}": value for key, value in OWNER.items()},
        }
    with api_server(operators, held or ()) as url:
        return kinds(installed(url, {**KEYS_GIVEN, **(values or {})}))


def test_operators_are_used_where_they_are() -> None:
    bare, full = kinds_in({}, AUTO), kinds_in(BOTH, AUTO)
    assert "Deployment" in bare
    assert not bare & {"RayCluster", "ServiceMonitor"}
    assert full >= {"RayCluster", "ServiceMonitor"}
    assert "Deployment" not in full


def test_operators_that_are_installed_later_replace_nothing() -> None:
    plain = [
        one for one in rendered(KEYS_GIVEN) if one["kind"] in ("Deployment", "Service", "ConfigMap")
    ]
    later = kinds_in(BOTH, AUTO, plain)
    assert "Deployment" in later
    assert not later & {"RayCluster", "ServiceMonitor", "PrometheusRule"}
    asked_for = {"kuberay": {"enabled": True}, "monitoring": {"operator": True}}
    assert kinds_in(BOTH, asked_for, plain) >= {"RayCluster", "ServiceMonitor"}


def test_a_release_goes_on_with_the_operators_that_it_has() -> None:
    values = {**KEYS_GIVEN, "kuberay": {"enabled": True}, "monitoring": {"operator": True}}
    held = [one for one in rendered(values) if one["kind"] in ("RayCluster", "Service")]
    assert kinds_in(BOTH, AUTO, held) >= {"RayCluster", "ServiceMonitor"}
    assert not kinds_in(KUBERAY, AUTO, held) & {"ServiceMonitor", "PrometheusRule"}


def test_a_crd_without_its_operator_gives_no_ray_cluster_by_default() -> None:
    assert kinds_in(KUBERAY) & {"Deployment", "RayCluster"} == {"Deployment"}


def test_a_ray_cluster_is_not_replaced_silently() -> None:
    held = [named(rendered({**KEYS_GIVEN, **KUBERAY_ON}), "RayCluster", RELEASE)]
    with pytest.raises(helm.HelmError, match=r"To keep it, add --set kuberay\.enabled=true"):
        kinds_in(KUBERAY, held=held)
    assert kinds_in(KUBERAY, KUBERAY_ON, held) & {"Deployment", "RayCluster"} == {"RayCluster"}


def test_objects_of_others_are_no_reason_to_go_without_an_operator() -> None:
    plain = [one for one in rendered(KEYS_GIVEN) if one["metadata"]["name"] == f"{RELEASE}-worker"]
    (workers,) = [one for one in plain if one["kind"] == "Deployment"]
    workers["metadata"]["labels"] = {"app": "quite-another"}
    assert "RayCluster" in kinds_in(BOTH, AUTO, [workers])


def test_an_upgrade_from_a_stateful_head_replaces_it(tmp_path: Path) -> None:
    """Immutable fields of a StatefulSet, or a pod that was never ready, do not block an upgrade."""
    before = tmp_path / "fusion"
    shutil.copytree(CHART, before)
    workloads = before / "templates" / "workloads.yaml"
    objects = workloads.read_text(encoding="utf-8").split("---\n")
    (head,) = [
        place
        for place, one in enumerate(objects)
        if "kind: Deployment" in one and 'list . "-head"' in one
    ]
    objects[head] = STATEFUL_HEAD
    workloads.write_text("---\n".join(objects), encoding="utf-8")
    with api_server() as url:
        left = upgraded(url, before, KEYS_GIVEN)
    workloads_left = {path.partition(f"{NAMESPACE}/")[2] for path in left if "/apps/v1/" in path}
    assert workloads_left == {f"deployments/{RELEASE}-head", f"deployments/{RELEASE}-worker"}


@pytest.mark.parametrize(("version", "known"), [("1.26", False), ("1.27", True), ("1.35", True)])
def test_pods_that_are_not_ready_do_not_hold_up_a_drain(version: str, known: bool) -> None:
    with api_server(version=version) as url:
        manifests = installed(url, KEYS_GIVEN)
    budgets = [one["spec"] for one in manifests if one["kind"] == "PodDisruptionBudget"]
    policies = [one.get("unhealthyPodEvictionPolicy") for one in budgets]
    assert policies == ["AlwaysAllow" if known else None] * 2


def test_an_operator_that_is_there_may_be_left_unused() -> None:
    values = {"kuberay": {"enabled": False}, "monitoring": {"operator": False}}
    found = kinds_in({**KUBERAY, **PROMETHEUS_OPERATOR}, values)
    assert not found & {"RayCluster", "ServiceMonitor"}


def test_keys_and_token_are_kept_once_they_are_made() -> None:
    first = rendered()
    secrets = [named(first, "Secret", f"{RELEASE}-{one}") for one in ("tls", "ray-token")]
    ownership = {f"meta.helm.sh/release-{key}": v for key, v in OWNER.items()}
    for secret in secrets:  # as Helm marks what it has installed
        secret["metadata"]["annotations"] = ownership
    with api_server(held=secrets) as url:
        later = installed(url)
    for secret in secrets:
        assert named(later, "Secret", secret["metadata"]["name"])["data"] == secret["data"]
    with api_server() as url:
        fresh = installed(url)
    for secret in secrets:
        assert named(fresh, "Secret", secret["metadata"]["name"])["data"] != secret["data"]


def test_everything_is_in_the_namespace_of_the_release() -> None:
    assert {one["metadata"]["namespace"] for one in rendered()} == {NAMESPACE}
