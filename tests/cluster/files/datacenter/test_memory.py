"""Memory overcommitment and reservations in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter.room import vms_without_room
from fusion.spec import GIB, Datacenter

FILE = """\
datacenter: d
clusters: [{{name: c, memory_overcommit: {overcommit}}}]
hosts: [{{name: h, cores: 8, mhz: 2600, memory: 11GiB}}]
vms: [{{name: "v-{{}}", count: {count}, vcpus: 1, mhz: 2000, memory: {memory}, {more}}}]
"""


def loaded(
    folder: Path,
    overcommit: str = "true",
    more: str = "start: true",
    memory: str = "2GiB",
    count: int = 1,
) -> Datacenter:
    file = folder / "d.yaml"
    file.write_text(
        FILE.format(overcommit=overcommit, more=more, memory=memory, count=count), encoding="utf-8"
    )
    return load(file)


@pytest.mark.parametrize(
    ("written", "ratio"),
    [("true", 1.5), ("false", 1.0), ("{ratio: 2}", 2.0), ("{ratio: 150%}", 1.5), ("{}", 1.5)],
)
def test_hosts_promise_their_memory_times_the_ratio(
    written: str, ratio: float, tmp_path: Path
) -> None:
    [host] = loaded(tmp_path, written).hosts
    assert host.vm_frames_bytes == 8 * GIB
    assert host.vm_memory_bytes == ratio * 8 * GIB
    assert host.overcommitted == (ratio > 1)


@pytest.mark.parametrize(
    ("written", "gib"), [("0", 0.0), ("1GiB", 1.4), ("80%", 1.6), ("2GiB", 2.0), ("100%", 2.0)]
)
def test_a_vm_reserves_nothing_or_most_of_its_memory(
    written: str, gib: float, tmp_path: Path
) -> None:
    [vm] = loaded(tmp_path, more=f"memory_reservation: {written}").vms
    assert vm.spec.reserved_bytes == pytest.approx(gib * GIB)


def test_vms_cannot_reserve_more_than_there_is(tmp_path: Path) -> None:
    [crowded_out] = vms_without_room(loaded(tmp_path, "true", "memory_reservation: 100%", count=6))
    assert crowded_out.vms == ("v-5", "v-6")
    assert "lacks unreserved memory (at most 0 B, 2 GiB needed)" in crowded_out.why
    assert vms_without_room(loaded(tmp_path, count=6)) == ()


@pytest.mark.parametrize(
    ("settings", "mistake"),
    [
        ({"overcommit": "2"}, "memory_overcommit: 2 is not a valid setting; use true, false or"),
        (
            {"overcommit": "{ratio: 0.5}"},
            "memory_overcommit.ratio: 0.5 is too small; it must be at",
        ),
        ({"overcommit": "{ratio: lots}"}, "memory_overcommit.ratio: 'lots' is not a number"),
        ({"memory": "9GiB"}, "vms[0].memory: 9 GiB of memory is more than any host in cluster"),
        (
            {"more": "memory_reservation: 3GiB"},
            "vms[0].memory_reservation: 3 GiB is more than the VM's 2 GiB of memory; must be at "
            "most 100%",
        ),
        (
            {"more": "memory_reservation: lots"},
            "vms[0].memory_reservation: 'lots' is not a size; for example, 3GiB or 100%",
        ),
        (
            {"more": "gpu: t4"},
            "vms[0].gpu: GPU 't4' can access all of the VM's memory at any time, but cluster c "
            "overcommits memory; set memory_reservation: 100%",
        ),
    ],
)
def test_mistakes_name_their_place_and_remedy(
    settings: dict[str, str], mistake: str, tmp_path: Path
) -> None:
    with pytest.raises(DatacenterFileError) as error:
        loaded(tmp_path, **settings)
    assert mistake in str(error.value)
