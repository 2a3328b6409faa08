"""Files with programs where nothing runs: mistakes, refusals, notes and records."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from cluster import Datacenter, InvalidInput, Refused
from cluster.cli.chaos.survey_runs import Design, Options
from cluster.files.datacenter.loader import NO_FILE, load
from cluster.files.datacenter_json import from_json, to_json, to_text
from cluster.live.launch.detached.hand_over import needed_tls
from fusion.programs import words
from fusion.programs.notes import AS_MODELS, notes_on_limits
from fusion.programs.published import parse_published

HOSTS = [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "64GiB"}]
VM = {"name": "db-{}", "count": 2, "vcpus": 1, "mhz": 1000, "memory": "1GiB"}
RUN = {"run": ["sleep", 600]}


def keys(program=RUN, **others):
    return {"hosts": HOSTS, "vms": [VM | {"program": program}], **others}


def probe(**given):
    return keys(probes=[{"name": "p", **given}])


@pytest.mark.parametrize(
    ("file", "mistake"),
    [
        (keys({}), "program.run: missing"),
        (
            keys({"run": "sleep 1"}),
            "a command must be a list, because it isn't run through a shell",
        ),
        (keys({"run": [""]}), "the first item is the program name"),
        (keys({"run": ["a", 1.10]}), "put it in quotes"),
        (keys({"run": ["a", "${data}"]}), "did you mean ${DATA}?"),
        (keys({"run": ["a", "${VM"]}), "unclosed ${"),
        (keys({"run": ["a\0"]}), "null character"),
        (keys(RUN | {"ready": {}}), "run, tcp or http is missing"),
        (keys(RUN | {"ready": {"tcp": 1, "http": 1}}), "tcp and http can't be used together"),
        (keys(RUN | {"ready": {"http": "/health"}}), "not a port and path"),
        (keys(RUN | {"stop_timeout": "6s"}), "longer than the VM's shutdown time"),
        (keys(RUN | {"environment": {"A=B": "c"}}), "not a variable name"),
        (keys(RUN | {"files": {"../a": "b"}}), "not a path inside DATA"),
        (probe(run=["echo", "${VM}"]), "'${VM}' is not defined"),
        (probe(tcp="db-1"), "not a VM and port"),
        (probe(tcp="db-3:1"), "VM 'db-3' not found among those with a program"),
        (probe(http="https://db-1/"), "not a plain HTTP URL"),
        (probe(tcp="db-1:1", every="1ms"), "too often"),
        (keys(probes=[{"name": "p", "tcp": "db-1:1"}] * 2), "already used by probes[0]"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_mistakes(file, mistake):
    with pytest.raises(InvalidInput) as raised:
        load(NO_FILE, replaced=file)
    assert mistake in str(raised.value)


def test_values_are_not_read_as_words():
    assert words.expand("${VM} $VM $$ $${VM}", {"VM": "${DATA}"}) == "${DATA} $VM $$ ${VM}"


def test_only_the_file_of_a_run_has_programs():
    datacenter = load(NO_FILE, replaced=probe(http="http://db-1/"))
    plain = replace(datacenter, programs=None)
    assert from_json(json.loads(to_text(datacenter))) == datacenter
    assert to_json(datacenter) == to_json(plain)
    assert "programs" not in to_text(plain)


def test_a_refusal_shows_all_commands_as_text():
    program = {"run": ["db", "a b", "\x1b[2J"], "ready": {"run": ["ask"]}}
    file = keys(program | {"environment": {"A": "b"}}, probes=[{"name": "p", "run": ["get"]}])
    with pytest.raises(Refused, match="add run_programs=True") as raised:
        Datacenter.simulate(file)
    assert str(raised.value).splitlines()[1:] == [
        r"  db-1, db-2: A=b db 'a b' '\x1b[2J'",
        "  db-1, db-2: (ready) ask",
        "  probe p: get",
    ]


@pytest.mark.parametrize("start", [Datacenter.simulate, Datacenter.launch])
@pytest.mark.parametrize(
    ("file", "options", "refusal"),
    [
        (keys({"run": ["no-such-program"]}), {}, "VM db-1 needs the program no-such-program"),
        (probe(run=["./missing"]), {}, "probe p needs the program ./missing"),
        (keys(speed=2), {}, "real programs need real time"),
        (keys(), {"speed": 2}, "real programs need real time"),
    ],
    ids=["program", "probe", "speed of the file", "speed"],
)
def test_refusals_before_anything_starts(start, file, options, refusal):
    with pytest.raises(Refused, match=refusal):
        start(file, run_programs=True, **options)


@pytest.mark.parametrize(
    ("texts", "mistake"),
    [
        (["db-1:5432"], "is not in the form PORT=VM:PORT"),
        (["70000=db-1:1"], "is not in the form PORT=VM:PORT"),
        (["1=db-3:1"], "VM 'db-3' not found among those with a program"),
        (["5=db-1:1", "5=db-2:1"], "port 5 is specified twice"),
    ],
)
def test_wrong_ports(texts, mistake):
    with pytest.raises(InvalidInput, match=mistake):
        parse_published(texts, load(NO_FILE, replaced=keys()).programs, "--publish")


@pytest.mark.parametrize(
    "command",
    [
        ["validate"],
        ["sim", "--for", "15s"],
        ["study", "--for", "10m"],
        ["study", "--question", "headroom"],
    ],
    ids=" ".join,
)
def test_commands_treat_the_vms_as_models(fusion, tmp_path, command):
    file = tmp_path / "models.yaml"
    file.write_text(json.dumps(keys({"run": ["no-such-program"]})))
    done = fusion(command[0], str(file), *command[1:])
    assert done.code == 0, done.err
    assert done.err.count(AS_MODELS) == 1


def test_several_machines_are_refused():
    prepared = SimpleNamespace(datacenter=load(NO_FILE, replaced=keys()))
    nodes = [SimpleNamespace(here=True), SimpleNamespace(here=False)]
    assert needed_tls(prepared, nodes[:1]) is None
    with pytest.raises(Refused, match="real programs need a single machine"):
        needed_tls(prepared, nodes)


def test_a_launch_names_the_limits_that_it_does_not_apply():
    limited = VM | {"program": RUN, "cpu": {"limit": 500}}
    (note,) = notes_on_limits(load(NO_FILE, replaced=keys(vms=[limited])))
    assert note.startswith("CPU limits don't apply to the programs in db-1")
    assert notes_on_limits(load(NO_FILE, replaced=keys())) == []


def test_a_survey_treats_the_vms_as_models(tmp_path, capsys):
    (file := tmp_path / "models.yaml").write_text(json.dumps(keys()))
    Design.of(str(file), None, Options())
    assert AS_MODELS in capsys.readouterr().err
