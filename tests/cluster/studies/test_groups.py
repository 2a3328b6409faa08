"""Imported VMs have a line each; those that are alike are a group, and start at once."""

from __future__ import annotations

import random
from pathlib import Path

import numpy as np
import pytest

from cluster.files.datacenter.loader import check_file
from cluster.studies.file_columns import estate_of_file
from fusion.policy.launch import place_launch
from fusion.studies.draws import alike
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched


def imported(folder: Path, seed: int, vms: int = 24) -> Path:
    """Return a file in which hosts are nearly full, some VMs have rules, and some no host."""
    draw = random.Random(seed)
    lines = []
    for number in range(vms):
        host = draw.choice(["", *(f", initial_host: h-{row}" for row in (1, 2, 3, 3))])
        lines.append(
            f"  - {{name: vm-{number}, vcpus: 2, mhz: 2000, memory: {draw.choice([4, 8, 12])}GiB"
            f"{host}, volumes: [{{size: {draw.randint(20, 90)}GiB}}], "
            f"workload: {{kind: constant, percent: {draw.randint(1, 60)}}}}}\n"
        )
    names = [f"vm-{number}" for number in draw.sample(range(vms), 5)]
    kinds = [draw.choice(["keep-together", "keep-apart"]) for _ in range(2)]
    rules = ", ".join(
        f"{{name: r{place}, kind: {kind}, strength: {draw.choice(['must', 'should'])}, "
        f"vms: [{', '.join(own)}]}}"
        for place, (kind, own) in enumerate(zip(kinds, (names[:2], names[2:]), strict=True))
    )
    path = folder / f"{seed}.yaml"
    path.write_text(
        f"datacenter: imported\nclusters: [{{name: c, rules: [{rules}]}}]\nhosts:\n"
        '  - {name: "h-{}", cluster: c, count: 4, cores: 16, mhz: 2000, memory: 56GiB, '
        f"dom0: none}}\nvms:\n{''.join(lines)}"
    )
    return path


@pytest.mark.seeds(*range(40))
def test_vms_start_on_the_hosts_of_the_launch(tmp_path: Path, seed: int) -> None:
    checked = check_file(str(imported(tmp_path, seed)))
    estate, launch = estate_of_file(checked), place_launch(checked.expand(), {})
    found = launched(estate, InitialPlacement(estate)).vm_host.tolist()
    expected = [launch.row_of.get(name, -1) for name in estate.vm_names]
    assert found == expected


def test_vms_that_are_alike_are_one_group(tmp_path: Path) -> None:
    estate = estate_of_file(check_file(str(imported(tmp_path, 1))))
    memory = estate.vm_sizes.memory_bytes
    assert (len(estate.vm_groups), len(np.unique(memory))) == (3, 3)
    # Others like them are all VMs with as many vCPUs, as each has an entry of its own.
    assert len(np.unique(alike(estate))) == 1
