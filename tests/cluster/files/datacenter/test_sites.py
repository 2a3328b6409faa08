"""Second sites and groups of VMs in a datacenter file."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter_json import from_json, to_json
from fusion.availability.sites import LineSpec, SiteGroup
from fusion.errors import InvalidInput
from fusion.spec import Datacenter

FILE = """
datacenter: paris
hosts: [{name: "a-{}", count: 2, cores: 8, mhz: 2600, memory: 64GiB}]
vms:
  - {name: "web-{}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB}
  - {name: db-1, vcpus: 1, mhz: 1000, memory: 1GiB}
"""

LYON = """
hosts: [{name: "b-{}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}]
"""


def written(folder: Path, site: str, groups: str = "") -> Datacenter:
    path = folder / "dc.yaml"
    second = f"second_site: {site}\n" if site else ""
    path.write_text(f"{FILE}\n{second}site_groups: [{groups}]\n", encoding="utf-8")
    (folder / "lyon.yaml").write_text(LYON, encoding="utf-8")
    return load(str(path))


def test_a_site_with_a_name_has_equal_hosts_and_no_vms(tmp_path: Path) -> None:
    datacenter = written(tmp_path, "{name: lyon, delay: 20ms, bandwidth: 100Mbit/s, loss: 1%}")
    site = datacenter.second_site
    assert site is not None
    assert site.line == LineSpec(0.02, 1e8, 0.01)
    assert site.datacenter.name == "lyon"
    assert site.datacenter.hosts == datacenter.hosts
    assert not site.datacenter.vms
    assert from_json(to_json(datacenter)) == datacenter


def test_a_site_can_have_a_file_of_its_own(tmp_path: Path) -> None:
    site = written(tmp_path, "{file: lyon.yaml}").second_site
    assert site is not None
    assert site.datacenter.name == "lyon"
    assert [host.name for host in site.datacenter.hosts] == ["b-1", "b-2", "b-3", "b-4"]


def test_groups_have_an_interval_and_an_order(tmp_path: Path) -> None:
    groups = '{name: shop, vms: "db-*, web-*", every: 5m, order: [db-*, web-*]}'
    datacenter = written(tmp_path, "{name: lyon}", groups)
    order = ("db-*", "web-*")
    assert datacenter.site_groups == (SiteGroup("shop", order, 300.0, order),)


@pytest.mark.parametrize(
    ("site", "groups", "sentence"),
    [
        ("{name: paris}", "", "second_site.name: 'paris' is already the name of the first site"),
        ("{delay: 1s}", "", "second_site: missing; use {file: lyon.yaml}, or {name: lyon}"),
        ("{file: lyon.yaml, name: x}", "", "second_site: file and name can't be used together"),
        ("{file: nice.yaml}", "", "second_site.file: nice.yaml cannot be read"),
        (
            "{name: lyon, loss: 100%}",
            "",
            "second_site.loss: a loss of 100% would cut the site link",
        ),
        ("", "{name: a, vms: db-1}", "site_groups: there is no second site to copy the VMs to"),
        (
            "{name: lyon}",
            "{name: a, vms: app-*}",
            "site_groups[0].vms: 'app-*' doesn't match any VM",
        ),
        (
            "{name: lyon}",
            "{name: a, vms: db-1, order: [web-*]}",
            "site_groups[0].order: 'web-*' doesn't match any VM in this group",
        ),
        (
            "{name: lyon}",
            "{name: a, vms: web-*}, {name: b, vms: web-2}",
            "site_groups[1].vms: web-2 already belongs to group a",
        ),
        (
            "{name: lyon}",
            "{name: a, vms: web-1}, {name: a, vms: web-2}",
            "site_groups[1].name: 'a' is already used by site_groups[0]",
        ),
    ],
)
def test_mistakes_are_named(tmp_path: Path, site: str, groups: str, sentence: str) -> None:
    with pytest.raises(InvalidInput, match=re.escape(sentence)):
        written(tmp_path, site, groups)


def test_faults_of_sites_need_two(tmp_path: Path) -> None:
    path = tmp_path / "dc.yaml"
    path.write_text(f"{FILE}\nfaults: {{site_loss: {{after: 1h, lasts: 1m}}}}\n", encoding="utf-8")
    with pytest.raises(InvalidInput, match=r"faults.site_loss: there is no second site"):
        load(str(path))
