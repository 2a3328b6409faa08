"""A datacenter file with a base: the pod gets all files, and the chart reads them merged."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from cluster.files.datacenter import load
from cluster.telemetry.observe.prometheus import alerts_yaml
from cluster.telemetry.observe.timing import Timing
from tests.helm.chart import (
    CUSTOM_DATACENTER,
    KEYS_GIVEN,
    RELEASE,
    WITH_STANDBYS,
    Values,
    helm,
    named,
    objects,
    pod_templates,
    rendered,
)

ESTATE = {
    **CUSTOM_DATACENTER,
    "heartbeat": {"interval": "2s", "misses": 4},
    "clusters": [{"name": "c.1", "drs": {"interval": "30m"}}],
}
TEAM = {"base": "../import/estate.yaml", "heartbeat": {"misses": 6}}
OWN = {"base": "team.yaml", "clusters": [{"match": "c.[12]", "drs": {"interval": "2m"}}]}

DESIGN = {"base": "a.yaml", "replaces": "hosts", "hosts": CUSTOM_DATACENTER["hosts"]}

CHAINS: dict[str, Values] = {
    "new hosts": {"datacenter": DESIGN, "bases": [ESTATE]},
    "new platform": {"datacenter": {**DESIGN, "platform": "vsphere"}, "bases": [ESTATE]},
    "new clusters": {"datacenter": {"base": "a.yaml", "replaces": ["clusters"]}, "bases": [ESTATE]},
    "files": {"datacenter": OWN, "bases": [TEAM, yaml.safe_dump(ESTATE)]},
    "scenario": {"datacenter": "base: balancing\nclusters: [{match: '*', ha: false}]"},
    "both": {"datacenter": {"base": "a.yaml", "speed": 2}, "bases": ["base: consolidation"]},
}


@pytest.mark.parametrize("values", CHAINS.values(), ids=CHAINS)
def test_the_pod_and_the_rules_have_the_merged_datacenter(values: Values, tmp_path: Path) -> None:
    manifests = rendered({**KEYS_GIVEN, **values, "monitoring": {"dashboardSuffix": "none"}})
    for name, text in named(manifests, "ConfigMap", f"{RELEASE}-launch")["data"].items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    datacenter = load(str(tmp_path / "datacenter.yaml"))
    service = named(manifests, "Service", f"{RELEASE}-vrm")
    assert service["spec"]["ports"][0]["port"] == datacenter.first_port
    alerts = named(manifests, "ConfigMap", f"{RELEASE}-rules-alerts")["data"]["alerts.yaml"]
    expected = alerts_yaml(datacenter.name, Timing.of(datacenter, 60.0))
    assert objects([alerts]) == objects([expected])


def test_the_standbys_of_a_base_count_unless_the_file_takes_them_away() -> None:
    values = {**KEYS_GIVEN, "bases": [WITH_STANDBYS], "head": {"persistence": {"enabled": True}}}
    assert rendered({**values, "datacenter": {"base": "a.yaml"}})
    with pytest.raises(helm.HelmRenderError, match="to survive losing the head"):
        rendered({**values, "datacenter": {"base": "a.yaml", "vrm": {"standby": False}}})


def test_another_base_makes_other_pods() -> None:
    def metadata(base: Values) -> Values:
        manifests = rendered({**KEYS_GIVEN, "datacenter": TEAM, "bases": [base]})
        return dict(pod_templates(manifests)["head"]["metadata"])

    one, other = metadata(ESTATE), metadata({**ESTATE, "seed": 2})
    assert one["annotations"] != other["annotations"]
    assert one["labels"]["fusion/launch"] != other["labels"]["fusion/launch"]


@pytest.mark.parametrize(
    ("values", "words"),
    [
        ({"datacenter": OWN}, r"add --set-file 'bases\[0\]=team.yaml'"),
        ({"datacenter": OWN, "bases": [TEAM]}, r"add --set-file 'bases\[1\]="),
        ({"bases": [ESTATE]}, r"bases\[0\]: datacenter doesn't use a file as its base"),
        ({"datacenter": OWN, "bases": ["hosts: ["]}, r"bases\[0\]: this is not a YAML map"),
    ],
)
def test_missing_and_superfluous_bases_are_refused(values: Values, words: str) -> None:
    with pytest.raises(helm.HelmRenderError, match=words):
        rendered({**KEYS_GIVEN, **values})
