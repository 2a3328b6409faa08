"""Refusals of files with a base: each names the file and the line that have the mistake."""

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter.bases import chain, merging
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.chaos import file as experiment_file
from tests.support.bases import Files

ESTATE = """
hosts:
  - {name: esx-1.a.org, cores: 8, memory: 64GiB}
  - {name: esx-1.b.org, cores: 8, memory: 64GiB}
vms:
  - {name: "web-{}", count: 3, vcpus: 1, memory: 1GiB}
  - {name: db, vcpus: 1, memory: 1GiB, initial_host: esx-1.a.org}
"""
NEW = "{name: new, vcpus: 1, memory: 1GiB}"

#: Lines after that of ``base``, and the beginning of the only message.
CASES = {
    "vms:\n- {match: db, ha: false}\n- {match: dbb}": (
        "mine.yaml, line 4: vms[1].match: 'dbb' doesn't match anything in the base; did you mean "
        "db?"
    ),
    "vms: [{match: [db, 'x-*']}]": "mine.yaml, line 2: vms[0].match: 'x-*' doesn't match anything",
    "services: [{match: '*'}]": "mine.yaml, line 2: services[0].match: '*' doesn't match anything",
    f"vms: [{NEW}, {{match: new}}]": (
        "mine.yaml, line 2: vms[1].match: 'new' doesn't match anything in the base; to change an "
        "entry from this file"
    ),
    "vms: [{match: 5}]": "mine.yaml, line 2: vms[0].match: 5 is not a name or pattern",
    "vms: [{match: []}]": "mine.yaml, line 2: vms[0].match: [] is not a name or pattern",
    "hosts: [{match: esx-1}]": "mine.yaml, line 2: hosts[0].match: esx-1 matches several hosts",
    "vms:\n- match: '*'\n  boot: soon": "mine.yaml, line 4: vms[0].boot: 'soon' is not a duration",
    "vms: [{match: web-2, bot: 1m}]": "mine.yaml, line 2: vms[0].bot: unknown key; did you mean",
    "vms: [{match: web-2, count: 2}]": "mine.yaml, line 2: vms[0].count: only some members of web",
    "vms: [{match: db, flavour: s, vcpus: 2}]": "mine.yaml, line 2: vms[0].vcpus: can't be used "
    "together",
    "vms:\n- {match: web-2, ha: false}\n- {name: new, vcpus: 1}": (
        "mine.yaml, line 4: vms[1].memory: missing"
    ),
    "vms: [{match: db, ha: no}, {name: 'web-{}', count: 1, vcpus: 1, memory: 1GiB}]": (
        "mine.yaml, line 2: vms[1].name: 'web-1' is already used in vms[0] in estate.yaml;"
    ),
    "vms: [{name: db, autostart: true}]": (
        "mine.yaml, line 2: vms[0].name: 'db' already exists in the base; use match instead of name"
    ),
    "hosts: [{name: esx-1.a.org, cores: 8, memory: 1GiB}]": (
        "mine.yaml, line 2: hosts[0].name: 'esx-1.a.org' already exists in the base; use match"
    ),
    "vms: [{match: db, pinned_to: esx-1.b.org}]": (
        "estate.yaml, line 6 (changed in mine.yaml, line 2): vms[1].initial_host: the VM is pinned"
    ),
    "vms: [{match: db, flavour: s}, {match: db, flavour: null, memory: 2GiB}]": (
        "estate.yaml, line 6 (changed in mine.yaml, line 2): vms[1].vcpus: missing"
    ),
    "vms: [db]": "mine.yaml, line 2: vms[0]: 'db' is not a mapping",
    "vms: {match: db}": "mine.yaml, line 2: vms: expected a list, not a single entry",
    "vms:": "mine.yaml, line 2: vms: empty",
    "heartbeat:\n  misses: 0": "mine.yaml, line 3: heartbeat.misses: 0 is too small",
    "seed: 1\nseed: 2": "mine.yaml, line 3: seed: specified twice",
    "clients: [{match: client}]": "mine.yaml, line 2: clients[0].match: unknown key; match changes",
    "hosts: [{match: '*', nics: [{match: eth0}]}]": (
        "mine.yaml, line 2: hosts[0].nics[0].match: unknown key; match doesn't work inside"
    ),
}


@pytest.mark.parametrize("lines", CASES)
def test_a_mistake_is_told_once_with_its_own_place(files: Files, lines: str) -> None:
    files.write("estate.yaml", ESTATE)
    [message] = files.refusal(f"base: estate.yaml\n{lines}")
    assert message.startswith(CASES[lines])


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("db, vcpus: 1", "db, vcpus: 0", "in/estate.yaml, line 6: vms[1].vcpus: 0 is too small"),
        ("db, vcpus: 1", "db, vcpus: 99", "in/estate.yaml, line 6: vms[1].vcpus: "),
        (
            "db, vcpus: 1",
            "db, vcpus: 1, vcpus: 1",
            "in/estate.yaml, line 6: vms[1].vcpus: specified",
        ),
        ("{name: db,", "{match: db,", "in/estate.yaml, line 6: vms[1].match: unknown key"),
        ("{name: db,", "[name: db,", "in/estate.yaml, line 6, column "),
        ("hosts:", "heartbeat: 5\nhosts:", "in/estate.yaml, line 1: heartbeat: 5 is not a mapping"),
    ],
)
def test_a_mistake_in_the_base_names_the_base(
    files: Files, old: str, new: str, expected: str
) -> None:
    files.write("in/estate.yaml", ESTATE.replace(old, new))
    own = "base: in/estate.yaml\nheartbeat: {misses: 4}\nvms: [{match: web-2, ha: false}]"
    [message] = files.refusal(own)
    assert Path(message).as_posix().startswith(expected)


def test_the_same_mistake_in_two_files_is_told_for_each(files: Files) -> None:
    wrong = "services: [{name: s, needs: 1}]"
    files.write("estate.yaml", f"{ESTATE}{wrong}")
    messages = files.refusal(f"base: estate.yaml\n{wrong}")
    places = [message.partition(": services[0]")[0] for message in messages]
    assert places == ["estate.yaml, line 7", "mine.yaml, line 2"]


def test_a_mistake_in_a_scenario_names_the_change(files: Files) -> None:
    messages = files.refusal("base: demo\nhosts: [{match: '*', cores: 1, sockets: 1}]")
    assert messages[0].startswith("demo (changed in mine.yaml, line 2): hosts[0]")


def test_match_needs_a_base(files: Files) -> None:
    [message] = files.refusal(f"{ESTATE}  - {{match: db, boot: 1m}}")
    assert message.startswith("mine.yaml, line 7: vms[2].match: unknown key; match changes")


@pytest.mark.parametrize(
    ("base", "expected"),
    [
        ("estat.yaml", "estat.yaml cannot be read: No such file or directory; did you mean estate"),
        ("estate", "'estate' is neither a file nor a packaged scenario; did you mean estate.yaml?"),
        ("[estate.yaml]", "[estate.yaml] is not a single file or packaged scenario"),
        ("", "nothing is not a single file or packaged scenario"),
        ("mine.yaml", "the bases form a cycle: mine.yaml -> mine.yaml;"),
        ("experiment.yaml", "experiment.yaml is an experiment"),
        ("list.yaml", "list.yaml is not a mapping"),
        ("state.yaml", "state.yaml is a datacenter's state"),
        ("x" * 5000, "x" * 5000 + " cannot be read"),
    ],
    ids=lambda value: value[:20],
)
def test_a_base_that_is_no_datacenter_is_refused(files: Files, base: str, expected: str) -> None:
    files.write("state.yaml", resolved_text(files.load(ESTATE, "estate.yaml")))
    files.write("experiment.yaml", "question: Why?")
    files.write("list.yaml", "[1]")
    [message] = files.refusal(f"seed: 1\nbase: {base}")
    assert message.startswith(f"mine.yaml, line 2: base: {expected}")


def test_a_circle_is_found_under_any_path(files: Files) -> None:
    files.write("in/a.yaml", "base: b.yaml")
    files.write("in/b.yaml", "seed: 1\nbase: ../in/a.yaml")
    [message] = files.refusal("base: in/a.yaml")
    circle = "in/a.yaml -> in/b.yaml -> in/../in/a.yaml"
    expected = f"in/b.yaml, line 2: base: the bases form a cycle: {circle};"
    assert Path(message).as_posix().startswith(expected)


def test_a_second_site_cannot_inherit_itself(files: Files) -> None:
    files.write("second.yaml", "base: mine.yaml\ndatacenter: other")
    [message] = files.refusal(f"{ESTATE}second_site: {{file: second.yaml}}")
    assert "second.yaml has its own second site" in message


def test_the_number_of_bases_is_limited(files: Files) -> None:
    files.write("0.yaml", ESTATE)
    for number in range(1, chain.MAX_BASES + 1):
        files.write(f"{number}.yaml", f"base: {number - 1}.yaml")
    assert len(load(f"{chain.MAX_BASES}.yaml").vms) == 4
    [message] = files.refusal(f"base: {chain.MAX_BASES}.yaml")
    assert f"at most {chain.MAX_BASES} levels of bases" in message


def test_bases_together_are_as_long_as_one_file(
    files: Files, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = files.write("estate.yaml", ESTATE), files.write("team.yaml", "base: estate.yaml")
    length = sum(len(Path(name).read_text("utf-8")) for name in names)
    monkeypatch.setattr(chain, "MAX_FILE_BYTES", length)
    assert files.load("base: team.yaml").hosts
    monkeypatch.setattr(chain, "MAX_FILE_BYTES", length - 1)
    assert "the bases are too large" in files.refusal("base: team.yaml")[0]


def test_the_values_of_matches_are_limited(files: Files, monkeypatch: pytest.MonkeyPatch) -> None:
    files.write("estate.yaml", ESTATE)
    own = "base: estate.yaml\nvms: [{match: '*', boot: 1m}]"  # a mapping and a value, twice
    monkeypatch.setattr(merging, "MAX_MATCHED", 4)
    assert files.load(own).vms
    monkeypatch.setattr(merging, "MAX_MATCHED", 3)
    assert files.refusal(own)[0].startswith("mine.yaml, line 2: vms[0]: the matches expand to more")


@pytest.mark.parametrize(
    "own",
    [
        "vms: [{match: '*', count: 100000}]",
        "vms: [{name: 'z-{}', count: 100000, vcpus: 1, memory: 1GiB}]",
    ],
)
def test_the_limit_of_vms_is_for_all_files_together(files: Files, own: str) -> None:
    count = 1 if "match" in own else 91_000
    groups = [{"name": f"g{row}-{{}}", "count": count} for row in range(11)]
    files.write("estate.yaml", {"vms": groups[: 11 if "match" in own else 10]})
    [message] = files.refusal(f"base: estate.yaml\n{own}")
    assert "too many VMs" in message


def test_no_names_are_made_for_a_base_past_the_limit(files: Files) -> None:
    groups = [{"name": f"g{row}-{{}}", "count": 100_000} for row in range(2000)]
    files.write("estate.yaml", {"vms": groups})
    [message] = files.refusal("base: estate.yaml\nvms: [{match: g1-1, ha: false}]")
    assert "too many VMs: 200,000,000 in total" in message


def test_an_experiment_tells_mistakes_of_the_base_from_its_own(files: Files) -> None:
    def refusal(keys: str) -> str:
        question = "question: Why?\ndatacenter: mine.yaml\nduration: 1m\nrandom_faults: true"
        with pytest.raises(DatacenterFileError) as refused:
            experiment_file.load(files.write("ask.yaml", f"{question}\n{keys}"))
        return str(refused.value)

    files.write("mine.yaml", "base: estate.yaml\nhosts: [{match: '*', boot: 1m}]")
    files.write("estate.yaml", ESTATE.replace("db, vcpus: 1", "db, vcpus: 0"))
    assert refusal("").startswith("estate.yaml, line 6: vms[1].vcpus: ")
    assert refusal("vms: [{match: db}]").startswith("ask.yaml, line 5: vms[0].match: unknown key")
