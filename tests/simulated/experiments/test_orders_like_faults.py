"""An operator's mistake costs the same downtime as the fault that imitates it."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out

NIC = {"port_group": "lan", "security_groups": ["open"]}
DATACENTER = {
    "hosts": [{"name": "h1", "cores": 8, "memory": "64GiB"}],
    "networks": {"port_groups": [{"name": "lan", "vlan": 20}]},
    "security_groups": [{"name": "open", "rules": [{"protocol": "tcp"}]}],
    "vms": [{"name": "db", "vcpus": 1, "memory": "1GiB", "boot": "2s", "nics": [NIC]}],
}


@pytest.mark.parametrize(
    ("fault", "mistake", "repair"),
    [
        ({"kind": "wrong_vlan"}, "port-group set lan --vlan 200", "port-group set lan --vlan 20"),
        ({"kind": "closed_port"}, "port down db", "port up db"),
        (
            {"kind": "blocked_clients"},
            "security-group set open --rule 'refuse from any'",
            "security-group set open --rule 'allow from any'",
        ),
        (
            {"kind": "partition", "targets": "h1", "planes": ["service"]},
            "firewall add h1 'refuse service from any'",
            "firewall remove h1",
        ),
    ],
)
def test_both_cut_users_off(tmp_path: Path, fault: dict, mistake: str, repair: str) -> None:
    (tmp_path / "dc.yaml").write_text(yaml.safe_dump(DATACENTER))
    question = {"question": "Do users notice?", "datacenter": "dc.yaml", "duration": 20}
    question["expectations"] = ["downtime_s of db <= 1s"]
    for change in (
        {"faults": [{"at": 2, "lasts": 10, "targets": "db"} | fault]},
        {"orders": [{"at": 2, "do": f"net {mistake}"}, {"at": 12, "do": f"net {repair}"}]},
    ):
        (tmp_path / "experiment.yaml").write_text(yaml.safe_dump(question | change))
        (downtime,) = carry_out(load(str(tmp_path / "experiment.yaml"))).run.downtimes
        assert downtime.total_s(20) == pytest.approx(10, abs=1)
