"""Parts are equal only if swapping them changes nothing for services."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import Failure, failures_of
from cluster.tools.survey.analysis.impact import ImpactModel, Room
from fusion.spec import Datacenter

#: Three services of one form, each with two VMs on hosts of its own, and a host without any.
PLACEMENT = {"a-1": "h1", "a-2": "h2", "b-1": "h3", "b-2": "h4", "c-1": "h5", "c-2": "h6"}


def tree() -> dict[str, object]:
    vm = {"count": 2, "vcpus": 1, "mhz": 2000, "memory": "4GiB"}
    return {
        "hosts": [{"name": "h{}", "count": 7, "cores": 8, "mhz": 2600, "memory": "32GiB"}],
        "vms": [{"name": f"{name}-{{}}", **vm} for name in "abc"],
        "services": [{"name": name, "needs": [{"any": f"{name}-*"}]} for name in "abc"],
    }


def load(folder: Path, described: dict[str, object]) -> Datacenter:
    file = folder / "equal.yaml"
    file.write_text(yaml.safe_dump({"datacenter": "equal", **described}), encoding="utf-8")
    return datacenter_file.load(str(file))


def deaths(datacenter: Datacenter, placement: dict[str, str]) -> list[set[str]]:
    """Return the hosts whose deaths count as equal."""
    failures = list(failures_of(datacenter, datacenter.services))
    classes = Equality(ImpactModel(datacenter), placement).classes(failures)
    return [
        {each.part.name for each in group}
        for group in classes
        if (group[0].part.role, group[0].words) == ("host", "dies")
    ]


def test_services_of_one_form_are_equal(tmp_path: Path) -> None:
    found = deaths(load(tmp_path, tree()), PLACEMENT)
    assert found == [{"h1", "h2", "h3", "h4", "h5", "h6"}, {"h7"}]


def test_two_vms_of_one_service_differ_from_one_of_each(tmp_path: Path) -> None:
    placement = {"a-1": "h1", "a-2": "h1", "b-1": "h2", "b-2": "h3", "c-1": "h2", "c-2": "h3"}
    assert {"h2", "h3"} in deaths(load(tmp_path, tree()), placement)


def test_a_service_that_others_need_is_not_equal_to_them(tmp_path: Path) -> None:
    described = tree()
    described["services"].append({"name": "d", "needs": [{"service": "b"}]})
    assert deaths(load(tmp_path, described), PLACEMENT) == [
        {"h1", "h2", "h5", "h6"},
        {"h3", "h4"},
        {"h7"},
    ]


@pytest.mark.parametrize(
    ("group", "key", "value"),
    [
        ("vms", "restart_priority", "low"),
        ("vms", "boot", "30s"),
        ("vms", "ha", False),
        ("hosts", "memory", "64GiB"),
    ],
)
def test_a_planted_difference_is_seen(tmp_path: Path, group: str, key: str, value: object) -> None:
    described = tree()
    if group == "vms":
        described["vms"][1][key] = value
    else:
        host = described["hosts"][0]
        described["hosts"] = [
            host | {"count": 2},
            host | {"count": 2, "first": 3, key: value},
            host | {"count": 3, "first": 5},
        ]
    assert {"h3", "h4"} in deaths(load(tmp_path, described), PLACEMENT)


def test_hosts_differ_if_others_leave_no_room_after_one_of_them(tmp_path: Path) -> None:
    described = tree()
    low = {"vcpus": 1, "mhz": 2000, "restart_priority": "low"}
    described["vms"] += [
        {"name": "batch-{}", "count": 5, "memory": "24GiB", **low},
        {"name": "large", "memory": "27GiB", **low},
    ]
    batch = {f"batch-{n}": f"h{n + 1}" for n in range(1, 6)}
    placement = {**PLACEMENT, **batch, "large": "h7"}
    assert {"h1"} in deaths(load(tmp_path, described), placement)


def test_costs_go_to_the_service_that_an_equal_failure_breaks(tmp_path: Path) -> None:
    datacenter = load(tmp_path, tree())
    equality = Equality(ImpactModel(datacenter), PLACEMENT)
    h1, h3 = (
        next(each for each in failures_of(datacenter, ()) if each.part.name == name)
        for name in ("h1", "h3")
    )
    assert isinstance(h1, Failure)
    assert equality.exchanged(h1, h1) == {}
    assert equality.exchanged(h1, h3) == {"a": "b", "b": "a"}


@pytest.mark.parametrize(("hosts", "apart"), [(7, False), (40, True)])
def test_failures_are_apart_if_restarts_cannot_meet(
    tmp_path: Path, hosts: int, apart: bool
) -> None:
    described = tree()
    described["hosts"][0]["count"] = hosts
    datacenter = load(tmp_path, described)
    impact = ImpactModel(datacenter)
    h1, h2, h3 = list(failures_of(datacenter, ()))[:3]
    room = Room(impact, PLACEMENT)
    assert impact.apart(h1, h3, room) == apart
    assert not impact.apart(h1, h2, room)  # both have VMs of one service


def test_services_differ_by_the_other_vms_that_they_have(tmp_path: Path) -> None:
    described = tree()
    vm = described["vms"][1]
    described["vms"][1:2] = [vm | {"count": 1}, vm | {"count": 1, "first": 2, "ha": False}]
    assert {"h3"} in deaths(load(tmp_path, described), PLACEMENT)


def test_services_that_are_displaced_swap_with_equal_ones(tmp_path: Path) -> None:
    sizes = {"a": "2GiB", "b": "4GiB", "c": "4GiB", "d": "2GiB"}
    vms = [{"name": name, "vcpus": 1, "mhz": 2000, "memory": sizes[name]} for name in sizes]
    services = [{"name": name, "needs": [{"any": name}]} for name in sizes]
    datacenter = load(tmp_path, tree() | {"vms": vms, "services": services})
    equality = Equality(ImpactModel(datacenter), {"a": "h1", "b": "h1", "c": "h2", "d": "h2"})
    failures = list(failures_of(datacenter, datacenter.services))
    assert equality.exchanged(*failures[:2]) == {"a": "d", "d": "a", "b": "c", "c": "b"}
    # A guest that hangs costs the same, whatever its size.
    [guests] = (group for group in equality.classes(failures) if group[0].part.role == "VM")
    assert len(guests) == 4


def test_used_memory_does_not_tell_hosts_apart(tmp_path: Path) -> None:
    usual = deaths(load(tmp_path, tree()), PLACEMENT)
    vms = [
        {"name": name, "vcpus": 1, "memory": "4GiB", "memory_used": f"{percent}%"}
        for percent, name in enumerate(PLACEMENT, 50)
    ]
    assert deaths(load(tmp_path, tree() | {"vms": vms}), PLACEMENT) == usual
