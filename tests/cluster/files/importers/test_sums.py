"""The importer compares the totals in an RVTools export with the rows that they should add up.

An export reports the utilisation and the number of VMs of each host, and also lists the single VMs.
If the two disagree, the export is probably incomplete, and the importer names the difference.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from cluster.files.importers.inventory import ImportedInventory
from tests.cluster.files.importers.exports import export

#: One host with 16 * 2,500 = 40,000 MHz, of which it reports 40 % as used: 16,000 MHz.
HOSTS = """\
Host,Cluster,Speed,# Cores,CPU usage %,# Memory,Memory usage %,# VMs
esx1,prod,2500,16,40,131072,{memory},{vms}
"""
#: Two VMs, which together have 25 % of the memory of the host.
VMS = """\
VM,Powerstate,CPUs,Memory,Cluster,Host
a,poweredOn,8,16384,prod,esx1
b,poweredOn,8,16384,prod,esx1
"""


def imported(
    folder: Path, used: int, memory: int = 20, vms: int = 2, **sheets: str
) -> ImportedInventory:
    """Import an export in which each VM has ``used`` MHz, and ``sheets`` replace the usual ones.

    The host reports that ``memory`` per cent of its memory are used, and that it has ``vms`` VMs.
    """
    loads = f"VM,Max,Overall,Host\na,20000,{used},esx1\nb,9000,{used},esx1\n"
    usual = {"vHost": HOSTS.format(memory=memory, vms=vms), "vInfo": VMS, "vCPU": loads}
    return import_export(export(folder, **(usual | sheets))).inventory


def test_the_load_is_in_mhz_whatever_the_vm_may_use(tmp_path: Path) -> None:
    found = imported(tmp_path, 7500)
    assert [vm.used_mhz for vm in found.vms] == [7500, 7500]
    assert found.differences == []


def test_zeros_on_a_busy_host_were_not_measured(tmp_path: Path) -> None:
    found = imported(tmp_path, 0)
    # The VMs share the load that their host reports.
    assert [vm.used_mhz for vm in found.vms] == [8000, 8000]
    assert any("a load of 0 is treated as unmeasured" in each for each in found.assumptions)


@pytest.mark.parametrize(
    ("changed", "sentence"),
    [
        ({"used": 200}, "hosts report 40 % CPU utilisation, but its VMs add up to 1 %"),
        ({"used": 16000}, "hosts report 40 % CPU utilisation, but its VMs add up to 80 %"),
        ({"memory": 60}, "hosts report 60 % memory utilisation, but its VMs add up to 25 %"),
        ({"vms": 10}, "hosts report 10 VMs, but the export lists 2"),
        ({"vCluster": "Name,NumHosts\nprod,3\n"}, "says it has 3 hosts, but lists 1"),
        (
            {"vInfo": f"{VMS}Total,,20,32768,,\n"},
            "(C4): the total is 20, but the rows add up to 16",
        ),
    ],
)
def test_sums_that_the_rows_contradict_are_named(
    tmp_path: Path, changed: dict, sentence: str
) -> None:
    consistent = {"used": 8000}
    (difference,) = imported(tmp_path, **(consistent | changed)).differences
    assert sentence in difference
