"""Estates are those of the datacenters of their files."""

import pytest

from cluster.files.datacenter import load
from cluster.studies.columns import estate_of
from cluster.studies.estates import load_estate


@pytest.mark.parametrize("name", ["demo", "balancing", "desktops"])
def test_groups_of_a_file_become_the_same_columns_as_its_vms(name):
    groups, vms = load_estate(name), estate_of(load(name))
    for column in ("host_cluster", "host_rack", "vm_first_host", "vm_starts_s", "vm_ends_s"):
        assert getattr(groups, column).tolist() == getattr(vms, column).tolist()
    for one, other in zip(groups.host_sizes, vms.host_sizes, strict=True):
        assert one[groups.host_kind].tolist() == other[vms.host_kind].tolist()
    for one, other in zip(groups.vm_sizes, vms.vm_sizes, strict=True):
        assert one[groups.vm_group].tolist() == other[vms.vm_group].tolist()
    for at_s in (0.0, 77.5, 90_000.0):
        assert (groups.load.demand_mhz(at_s) == vms.load.demand_mhz(at_s)).all()
    assert (groups.notes, list(groups.vm_names)) == (vms.notes, list(vms.vm_names))
