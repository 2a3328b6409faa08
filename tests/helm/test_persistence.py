"""A head with a volume: what it needs, and which values begin a new launch."""

from __future__ import annotations

import pytest

from cluster.live.launch.detached.head_loss import note_on_head
from tests.helm.chart import (
    KEYS_GIVEN,
    RELEASE,
    VALUE_SETS,
    WITH_STANDBYS,
    container,
    helm,
    named,
    pod_templates,
    rendered,
)
from tests.helm.scripts import program

KEPT = VALUE_SETS["kept"]


@pytest.mark.parametrize(
    ("changed", "remedy"),
    [
        ({"datacenter": {**WITH_STANDBYS, "vrm": None}}, "needs 'vrm: {standby: true}'"),
        ({"datacenter": {**WITH_STANDBYS, "storage": {}}}, "'storage: {standby: true}'"),
        ({"workers": {"replicas": 1}}, "set workers.replicas to 2"),
        ({"kuberay": {"enabled": True}}, "set kuberay.enabled to false"),
    ],
)
def test_a_volume_that_would_not_keep_the_datacenter_is_refused(changed, remedy):
    with pytest.raises(helm.HelmRenderError) as refusal:
        rendered({**KEPT, **changed})
    assert remedy in str(refusal.value)


def workers_and_launch(values):
    """Return the template of workers without the identity of the launch, and that identity."""
    template = pod_templates(rendered({**KEYS_GIVEN, **values}))["worker"]
    return template["metadata"]["labels"].pop("fusion/launch"), template


@pytest.mark.parametrize("name", VALUE_SETS)
def test_the_launch_changes_with_the_workers_or_their_number(name):
    values = VALUE_SETS[name]
    (before, old), (after, new) = workers_and_launch({}), workers_and_launch(values)
    assert (before != after) == (old != new or "workers" in values)


def test_resources_of_the_head_and_monitoring_keep_the_launch():
    head = {**KEPT["head"], "resources": {"limits": {"memory": "9Gi"}}}
    changed = {**KEPT, "head": head, "monitoring": {"enabled": False}}
    assert workers_and_launch(changed) == workers_and_launch(KEPT)


def test_variables_of_the_user_replace_those_of_the_chart():
    for template in pod_templates(rendered(KEPT)).values():
        variables = {each["name"]: each.get("value") for each in container(template, "ray")["env"]}
        assert variables["RAY_health_check_failure_threshold"] == "9"
        assert note_on_head("2.60.0", variables) == ""


def test_every_node_leads_to_a_vrm_with_a_standby():
    manifests = rendered(KEPT)
    selector = named(manifests, "Service", f"{RELEASE}-vrm")["spec"]["selector"]
    for template in pod_templates(manifests).values():
        assert selector.items() <= template["metadata"]["labels"].items()
    check = named(manifests, "Pod", f"{RELEASE}-check")
    assert not selector.items() <= check["metadata"]["labels"].items()


@pytest.mark.parametrize(
    ("version", "variables", "reason"),
    [
        ("2.56.1", {"RAY_gcs_storage": "rocksdb"}, "Ray 2.56.1 is too old"),
        ("2.60.0", {}, "Ray keeps its tables in memory"),
        ("3.0.0.dev0", {}, "Ray keeps its tables in memory"),
    ],
)
def test_a_head_that_cannot_return_is_named(version, variables, reason):
    assert reason in note_on_head(version, variables)


def test_a_ray_that_is_too_old_ends_the_launcher(monkeypatch):
    launch = program("launch")
    words = ["launch.py", "--keep", "--nodes=3", "--ray-address=127.0.0.1:1", "lab.yaml"]
    monkeypatch.setattr("sys.argv", words)
    monkeypatch.setattr(launch, "version", lambda _: "2.55.1")
    with pytest.raises(SystemExit, match=r"head\.persistence: Ray 2\.55\.1 is too old.*2\.57"):
        launch.main()


def test_only_folders_of_other_launches_are_removed(tmp_path):
    names = {"0123456789ab", "ba9876543210", "lost+found", "notes"}
    for name in names:
        (tmp_path / name / "lab").mkdir(parents=True)
    program("launch").remove_other_launches(tmp_path / "0123456789ab")
    assert {each.name for each in tmp_path.iterdir()} == names - {"ba9876543210"}
