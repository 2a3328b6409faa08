"""Questions that files can't express get a message that says so, and names the nearest thing."""

import pytest
import yaml

from fusion.base.not_modelled import BACKUPS, HYPER_V, REPLICATION, not_modelled

DATACENTER = {
    "hosts": [{"name": "h1", "cores": 8, "memory": "32GiB"}],
    "vms": [{"name": "backup", "vcpus": 1, "memory": "1GiB"}],
}
EXPERIMENT = {
    "question": "Is it back in time?",
    "datacenter": "site.yaml",
    "duration": "1m",
    "faults": [{"kind": "host_crash", "targets": "h1"}],
}


@pytest.mark.parametrize(
    ("written", "clause"),
    [
        *((it, BACKUPS) for it in ("backup_jobs", "restoreBackup", "Back-up", "restore", "vzdump")),
        *((it, HYPER_V) for it in ("hyperv", "Hyper-V", "HyperV", "Microsoft Hyper-V 2022")),
        *((it, REPLICATION) for it in ("lost_commits", "replication_lag_s")),
        *((it, "") for it in ("restart", "datastore", "hypervisor", "overcommit", "backup_switch")),
        *((it, "") for it in ("overCommit", "transactions_per_s", "backup_uplinks_down")),
        *((it, "") for it in ("restore_priority", "power_restore", "link_restore")),
    ],
)
def test_words_name_their_subject(written, clause):
    assert not_modelled(written) == clause


@pytest.mark.parametrize(
    ("of_datacenter", "of_experiment", "clause"),
    [
        ({"platform": "Hyper-V"}, {}, HYPER_V),
        ({}, {"platform": "hyperv"}, HYPER_V),
        ({"platform": "xen"}, {}, ""),
        ({"backup": {"every": "1d"}}, {}, BACKUPS),
        ({}, {"orders": [{"restore_backup": "backup"}]}, BACKUPS),
        ({}, {"orders": [{"do": "vm restore backup"}]}, BACKUPS),
        ({}, {"orders": [{"do": "backup restore backup"}]}, BACKUPS),
        ({}, {"orders": [{"do": "vm stopp backup"}]}, ""),
        ({}, {"faults": [{"kind": "backup"}]}, BACKUPS),
        ({}, {"faults": [{"kind": "host_crash", "targets": "h1", "backup": True}]}, BACKUPS),
        ({}, {"expectations": ["restore_time_s <= 1h"]}, BACKUPS),
        ({}, {"expectations": ["downtime_s of backup is short"]}, ""),
        ({}, {"expectations": ["lost_commits == 0"]}, REPLICATION),
        ({"vms": [DATACENTER["vms"][0] | {"replication": "async"}]}, {}, REPLICATION),
    ],
)
def test_a_file_is_refused_with_the_clause(fusion, tmp_path, of_datacenter, of_experiment, clause):
    (tmp_path / "site.yaml").write_text(yaml.safe_dump(DATACENTER | of_datacenter))
    (tmp_path / "test.yaml").write_text(yaml.safe_dump(EXPERIMENT | of_experiment))
    done = fusion("chaos", "run", str(tmp_path / "test.yaml"))
    said = [it for it in (BACKUPS, HYPER_V, REPLICATION) if it in " ".join(done.err.split())]
    assert (done.code, said) == (2, [clause] if clause else [])


@pytest.mark.parametrize(
    ("words", "clause"), [("vm backup db", BACKUPS), ("sim demo --platform Hyper-V", HYPER_V)]
)
def test_a_command_is_refused_with_the_clause(fusion, words, clause):
    done = fusion(*words.split())
    assert done.code == 2
    assert clause in " ".join(done.err.split())
