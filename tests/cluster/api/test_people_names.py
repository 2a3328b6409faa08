"""Hosts without their domain and VMs in any script, in the library and in requests to the VRM."""

from collections.abc import Iterator

import pytest

from cluster import Datacenter
from fusion.errors import InvalidInput, NotFound
from tests.support.people import DECOMPOSED, PEOPLE


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(PEOPLE) as simulated:
        yield simulated


def test_hosts_are_found_without_their_domain_and_keep_their_full_names(dc):
    assert dc.hosts["esx-01"].name == "esx-01.example.org"
    assert "esx-01" in dc.hosts
    assert "esx" not in dc.hosts
    assert dc.hosts.matching("esx-0[34]") == ["esx-03.example.org", "esx-04.example.org"]
    assert dc.datastores["ssd.esx-02"].name == "ssd.esx-02.example.org"
    assert dc.vms.where(host="esx-01") == ["数据库-01", "Müller"]
    dc.vms["数据库-01"].migrate("esx-04")
    assert dc.vms["数据库-01"].host == "esx-04.example.org"


def test_a_name_becomes_ambiguous_with_a_host_of_another_domain(dc):
    dc.hosts.add("esx-04.example.com", like="esx-01")
    for use in (lambda: dc.hosts["esx-04"], lambda: dc.vms["Müller"].migrate("esx-04")):
        with pytest.raises(InvalidInput, match="esx-04 matches several hosts"):
            use()
    with pytest.raises(NotFound, match="esx-04 matches several hosts"):
        dc.fault("host_crash", "esx-04")
    assert "esx-04" not in dc.hosts
    assert len(dc.hosts.matching("esx-0[4]")) == 2


def test_faults_take_targets_and_peers_without_the_domain(dc):
    assert dc.fault("partition", "esx-04", peers="esx-0[12]").targets == ["esx-04.example.org"]
    assert dc.fault("guest_crash", DECOMPOSED).targets == ["Müller"]


def test_a_vm_keeps_its_name_in_clones_exports_and_saved_states(dc, tmp_path):
    assert dc.vms[DECOMPOSED] == "Müller"
    assert dc.vms.create("Ko\u0308ln", vcpus=1, memory="1GiB").name == "Köln"
    dc.vms["数据库-02"].clone("副本")
    dc.vms["副本"].export(tmp_path / "副本.export")
    dc.vms["副本"].delete()
    assert dc.vms.import_(tmp_path / "副本.export", host="esx-02").name == "副本"
    with Datacenter.simulate(dc.save_state("now")) as resumed:
        assert [vm.name for vm in resumed.vms] == [vm.name for vm in dc.vms]
        assert resumed.services["财务系统"].state == "up"


def test_other_objects_stay_ascii(dc):
    with pytest.raises(InvalidInput, match="only services and VMs without programs"):
        dc.templates.create("模板", "数据库-02")
