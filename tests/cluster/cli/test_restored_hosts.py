"""``vm snapshot restore`` names the host on which the VM resumes."""

from cluster import Datacenter
from tests.support.experiments.lab_experiments import LAB


def test_a_restore_with_memory_names_the_host(tmp_path, monkeypatch, fusion):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with Datacenter.simulate(LAB) as dc:
        dc.serve_commands()
        assert fusion("vm", "snapshot", "create", "db", "s", "--memory").code == 0
        said = fusion("vm", "snapshot", "restore", "db", "s").out
        assert said.startswith("db: reverted to snapshot s in ")
        assert said.endswith(f"; running on {dc.vms['db'].host}\n")
