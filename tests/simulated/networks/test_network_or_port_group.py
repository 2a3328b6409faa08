"""A NIC whose ``network`` names a port group keeps its meaning, and gets a warning."""

from __future__ import annotations

from typing import Any

import pytest

from cluster import Datacenter
from fusion.errors import InvalidInput

SWITCH = {"networks": {"port_groups": [{"name": "web", "vlan": 10}]}}


def file_with(nics: object) -> dict[str, Any]:
    return {
        "hosts": [{"name": "h1", "cores": 8, "memory": "64GiB"}],
        "vms": [{"name": "a", "vcpus": 1, "memory": "1GiB", "boot": "1s", "nics": nics}],
    }


def test_a_file_and_an_attached_nic_get_the_warning() -> None:
    with pytest.warns(RuntimeWarning, match="port_group: web"):
        dc = Datacenter.simulate(file_with([{"network": "web"}]) | SWITCH)
    with dc:
        with pytest.warns(RuntimeWarning, match="port_group"):
            dc.vms["a"].attach(nic="web")
        dc.vms["a"].attach(port_group="web")

        assert [port.port_group for port in dc.net.ports] == ["default", "default", "web"]


@pytest.mark.parametrize(("keys", "advice"), [(SWITCH, "port_group: web"), ({}, "network: office")])
def test_the_hint_has_the_key_that_fits_the_file(keys: dict[str, Any], advice: str) -> None:
    with pytest.raises(InvalidInput, match=advice):
        Datacenter.simulate(file_with(["web"]) | keys)
