"""Any file name gives a valid datacenter name."""

import pytest

ESTATE = {"hosts": [{"name": "h1", "cores": 8, "memory": "32GiB"}]}


@pytest.mark.parametrize(
    ("stem", "name"),
    [
        ("Lab_1.b", "Lab_1.b"),
        ("a--b-", "a--b-"),
        ("2026", "2026"),
        ("null", "null"),
        ("my lab", "my-lab"),
        ("lab (1)", "lab-1"),
        ("Büro", "Buero"),
        ("Bu\u0308ro", "Buero"),
        (".lab", "lab"),
        ("数据中心", "datacenter"),
        ("+++", "datacenter"),
        ("x" * 100, "x" * 63),
    ],
)
def test_a_datacenter_is_named_after_its_file(files, stem, name):
    assert files.load(ESTATE, f"{stem}.yaml").name == name
    files.write("estate.yaml", ESTATE)
    assert files.load({"base": "estate.yaml"}, f"{stem}.yaml").name == name


def test_a_written_name_is_never_changed(files):
    [line] = files.refusal({"datacenter": "my lab", **ESTATE})
    assert "not a valid name" in line
