"""Local volumes go to those datastores of their destination that have room."""

import pytest

from cluster import Datacenter


def estate(capacities, *vms):
    """Return VMs with volumes of these GiB on h1, and h2 with datastores d0, d1 and so on."""
    there = [
        {"name": f"d{k}", "hosts": "h2", "capacity": f"{gib}GiB"}
        for k, gib in enumerate(capacities)
    ]
    return {
        "hosts": [
            {
                "name": "h{}",
                "count": 2,
                "cores": 8,
                "memory": "32GiB",
                "migration_network": "25Gbit/s",
            }
        ],
        "storage": {"local": [{"name": "own", "hosts": "h1", "capacity": "1TiB"}, *there]},
        "vms": [
            {
                "name": f"vm{k}",
                "vcpus": 1,
                "memory": "256MiB",
                "boot": "1s",
                "volumes": [{"size": f"{gib}GiB", "datastore": "own.h1"} for gib in sizes],
            }
            for k, sizes in enumerate(vms)
        ],
    }


def datastores(dc):
    return [volume.datastore.removesuffix(".h2") for volume in dc.volumes]


@pytest.mark.parametrize(
    ("capacities", "vms", "expected"),
    [
        ([6, 40], [[5]], ["d0"]),
        ([5, 40], [[5]], ["d1"]),
        ([6, 6], [[5], [5]], ["d0", "d1"]),
        ([9, 7], [[4, 6, 4]], ["d0", "d1", "d0"]),
    ],
)
def test_a_roll_finds_the_room_that_its_plan_has_found(capacities, vms, expected):
    with Datacenter.simulate(estate(capacities, *vms)) as dc:
        dc.hosts.roll_maintenance("h1", with_disks=True)
        assert datastores(dc) == expected


def test_the_choice_outlasts_a_restart_of_the_vrm():
    with Datacenter.simulate(estate([5, 40], [30])) as dc:
        task = dc.vms["vm0"].migrate(with_disks=True, wait=False)
        dc.run(2)
        with dc.fault("vrm_crash", "vrm"):
            dc.run(1)
        dc.run(5)
        task.wait()
        assert datastores(dc) == ["d1"]
        dc.vms["vm0"].migrate(with_disks=True)
        assert datastores(dc) == ["own.h1"]


def test_a_refusal_counts_the_space_that_other_vms_take():
    with Datacenter.simulate(estate([2, 8], [5], [5], [5])) as dc:
        [refusal] = dc.hosts.roll_maintenance("h1", with_disks=True, dry_run=True).refusals
        assert refusal.summary == "needs another 7 GiB of local disk space for 2 VMs"
        assert "storage.local" in refusal.reason
        assert "--to" not in refusal.reason
        [refusal] = dc.hosts.roll_maintenance("h1", dry_run=True).refusals
        assert refusal.summary == "has 3 VMs with local volumes"
        assert "--with-disks" in refusal.reason


@pytest.mark.parametrize("per_host", [1, 8])
def test_plan_and_roll_reserve_thin_volumes_alike(per_host):
    """The second VM avoids the reservation of the first, which leaves d0 for the next turn."""
    file = estate([12, 6], [10], [5], [8])
    file["clusters"] = [{"name": "c", "migration": {"per_host": per_host}}]
    file["hosts"][0]["count"] = 3
    file["storage"]["local"][0]["capacity"] = "7GiB"
    file["storage"]["local"].append({"name": "third", "hosts": "h3", "capacity": "9GiB"})
    first, second, third = (vm["volumes"][0] for vm in file["vms"])
    first.update(thin=True)
    second.update(thin=False)
    third.update(thin=False, datastore="third.h3")
    with Datacenter.simulate(file) as dc:
        dc.hosts.roll_maintenance(["h1", "h3"], with_disks=True)
        assert datastores(dc) == ["d0", "d1", "d0"]
