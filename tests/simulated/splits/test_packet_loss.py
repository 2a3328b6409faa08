"""Services under a loss of packets."""

import json

import pytest

from cluster import Datacenter
from tests.released.interfaces import fusion
from tests.support.availability.splits import between, downtimes, lab, pool
from tests.support.experiments.lab_experiments import simulate


def lossy(host, loss, **keys):
    return between(host, "lossy_link", loss=loss, **keys)


def availability(loss):
    with Datacenter.simulate(lab({"services": []}, hosts=1), seed=1) as dc:
        dc.fault("lossy_link", "h1", planes=["service"], loss=loss)
        dc.run(200)
        return dc.clients.to_dicts()[0]["availability"]


def test_availability_falls_steadily():
    shares = [availability(loss) for loss in ("1%", "10%", "30%", "50%")]
    assert shares[0] >= shares[1] > shares[2] > shares[3] > 0.5
    assert shares[1] > 0.97


@pytest.mark.parametrize(
    ("keys", "losses", "is_down"),
    [
        ({"platform": "proxmox"}, ["2%"], False),
        ({"platform": "proxmox"}, ["5%", "6%"], False),
        ({"platform": "proxmox"}, ["50%", "50%"], True),
        (pool(), ["2%"], False),
    ],
)
def test_only_heavy_loss_is_downtime(keys, losses, is_down):
    with Datacenter.simulate(lab(keys, vms=[1])) as dc:
        [lost_s] = downtimes(dc, [lossy("h1", loss) for loss in losses], 30, 5)
    assert (lost_s > 0) == is_down


def test_the_answer_shows_the_loss_in_percent(tmp_path):
    (tmp_path / "dc.yaml").write_text(json.dumps(lab({})))
    keys = {"question": "?", "datacenter": "dc.yaml", "duration": 8}
    file = tmp_path / "loss.yaml"
    file.write_text(json.dumps(keys | {"faults": [lossy("h1", 1, at=1, lasts=2)]}))
    assert "lossy_link on h1 (loss 100 %)" in fusion("chaos", "run", str(file))[1]


def test_an_account_names_the_fault_of_its_own_host(tmp_path):
    of_users = {"planes": ["service"], "lasts": 20}
    faults = [
        lossy("h1", "80%", at=1, **of_users),
        lossy("h2", "80%", at=2, **of_users),
        between("h3", "slow_link", latency="5ms", at=3, **of_users),
    ]
    run = simulate(tmp_path, lab({}), faults, 30).run

    named = {
        account.name: {(phase.wait.detail, *phase.fault.targets) for phase in account.phases}
        for account in run.accounts
    }
    assert named["s1"] == {("lossy_link", "h1")}
    assert named["s2"] == {("lossy_link", "h2")}
