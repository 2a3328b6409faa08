"""A head with a volume: what it needs, and which values begin a new launch."""

from __future__ import annotations

from contextlib import nullcontext
from subprocess import CompletedProcess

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
    program("launch").take_over_other_launches(tmp_path / "0123456789ab")
    assert {each.name for each in tmp_path.iterdir()} == names - {"ba9876543210"}


def test_states_of_other_launches_are_taken_over_and_resumed(tmp_path):
    own = tmp_path / "0123456789ab"
    for launch, name in (("ba9876543210", "kept"), ("ba9876543210", "mine"), (own.name, "mine")):
        (tmp_path / launch / "lab/states" / name).mkdir(parents=True)
    program("launch").take_over_other_launches(own)
    names = {each.name for each in (own / "lab/states").iterdir()}
    assert (names, (own / "resume").exists()) == ({"kept", "mine", "mine-ba9876543210"}, True)


@pytest.mark.parametrize(("code", "error"), [(0, None), (2, "error: the disk is full; to upgrade")])
def test_the_hook_has_the_launcher_of_other_values_save(tmp_path, monkeypatch, code, error):
    old, new = tmp_path / "ba9876543210", tmp_path / "0123456789ab"
    (old / "save").mkdir(parents=True)
    hook, launch = program("save"), program("launch")
    ended = CompletedProcess([], code, "", "error: the disk is full\n")
    monkeypatch.setattr(launch.subprocess, "run", lambda *_, **__: ended)
    monkeypatch.setattr(hook.time, "sleep", lambda _: launch.save(old))
    hook.save_others(old)  # the same values leave it running
    assert not (old / "save/answer").exists()
    with pytest.raises(SystemExit, match=error) if error else nullcontext():
        hook.save_others(new)
    assert (old / "resume").exists() == (code == 0)


def test_only_a_release_with_a_volume_saves_before_an_upgrade():
    hook = named(rendered(KEPT), "Pod", f"{RELEASE}-save")
    assert hook["metadata"]["annotations"]["helm.sh/hook"] == "pre-upgrade,pre-rollback"
    assert f"{RELEASE}-save" not in [each["metadata"]["name"] for each in rendered({})]


def test_an_upgrade_without_a_save_resumes_no_earlier_state(tmp_path):
    old, own = tmp_path / "ba9876543210", tmp_path / "0123456789ab"
    for folder in ("lab/states/kept", "save"):
        (old / folder).mkdir(parents=True)
    program("launch").take_over_other_launches(own)
    assert ((own / "lab/states/kept").exists(), (own / "resume").exists()) == (True, False)
