"""The JSON Schemas accept all that the readers accept, and mark typical mistakes."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml
from jsonschema import Draft7Validator

from cluster.cli.manual import examples, pages
from cluster.cli.schema import FileKind, schema_text
from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter.editors.builder import Builder
from cluster.files.datacenter.editors.keys import keys_of
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Unreadable, reader_of
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.unknown_keys import entries_of
from cluster.tools.chaos import file as experiment_file
from cluster.tools.chaos.file.schema import ExperimentFile
from fusion.chaos.faults.kinds import FaultKind
from fusion.units import BYTE_RATES, DURATIONS, FREQUENCIES, RATES, SIZES

ENTRIES = [*{entry: 0 for top in (DatacenterFile, ExperimentFile) for _, entry in entries_of(top)}]


@cache
def validator(kind: FileKind) -> Any:
    return Draft7Validator(json.loads(schema_text(kind)))


def marks(kind: FileKind, tree: object) -> list[str]:
    return [f"{each.json_path}: {each.message}" for each in validator(kind).iter_errors(tree)]


def whole_files() -> Iterator[tuple[str, str]]:
    yield from ((each.name, each.text) for each in examples.examples() if each.format)
    released = Path(__file__).parents[3] / "released" / "data"
    for folder in ("datacenters", "experiments"):
        yield from ((str(it), it.read_text("utf-8")) for it in (released / folder).glob("*.yaml"))
    for name, page in pages.pages().items():
        for text in re.findall(r"```yaml\n(.*?)```", page.read_text("utf-8"), re.DOTALL):
            if re.search(r"^(base|hosts|question):", text, re.MULTILINE):
                yield name, text


def test_packaged_files_and_those_of_the_manual_are_valid() -> None:
    files = list(whole_files())
    assert len(files) > 120
    for name, text in files:
        tree = json.loads(json.dumps(yaml.safe_load(text), default=str))
        assert marks("experiment" if "question" in tree else "datacenter", tree) == [], name


@pytest.mark.parametrize("kind", ["datacenter", "experiment"])
def test_every_key_has_a_description_with_its_default(kind: FileKind) -> None:
    schema = validator(kind).schema
    Draft7Validator.check_schema(schema)
    for each in (schema, *schema["definitions"].values()):
        for name, key in each.get("properties", {}).items():
            assert re.search(r"\w.*[.?] (Default: .+|Required.*)\.$", key["description"]), name


def test_stated_defaults_mean_the_same_as_leaving_the_key_out() -> None:
    def plain(value: Any) -> Any:
        is_entry = isinstance(value, Entry)
        return {key: plain(getattr(value, key)) for key in value.key_names()} if is_entry else value

    for entry in ENTRIES:
        for key in keys_of(entry):
            if key.written_default is not None:
                read, usual = entry.reader(key.name)(key.written_default), getattr(entry, key.name)
                assert usual is None or plain(read) == plain(usual), (entry, key.name)


def forms() -> Iterator[Any]:
    """Yield values in all the forms that some reader accepts."""
    words = [
        *("none", "None", "auto", "spread", "unlimited", "hvm", "now", " NOW", "desktop"),
        *("icelake", "IN", " Out ", "in, OUT", "TCP", "Windows", "SR-IOV", "Major", "Realtime"),
        *("Static", "Allow", "Balanced", "storage", "host-vrm", "edge", "host", "web-{:02d}"),
        *("web-*", "a, b", "1-5,9", "2..8", "10.0.0.1", "db-1:5432", "http://web-1/", "80/health"),
        *("20:00", "mon-fri 7:30", "2026-03-02 08:00", "rto_s<30s", "availability of a* ≥ 99 %"),
        *("4", " +4 ", "0.5", ".5", "5.", "50%", "150 %", "-30s", "− 1m", "1h30", "1h and 5 min"),
        *("1:30:00", "2600", "2.6 GHZ", "128 gib", "10Gbps", "30MiB/s", "50Mbit", "1 day, 2 hours"),
    ]
    singles = [None, True, False, 0, 1, 5, -5, 80, 2600, 0.5, 1.5, 2**36, *words]
    yield from singles
    yield from ([each] for each in singles)
    yield from ([], {}, [5] * 11, [["5"] * 11], [5] * 24, {"usual": "7", "8-18": 1})


def test_no_value_that_a_reader_accepts_is_marked() -> None:
    builder = Builder()
    kinds = {entry.type_of(key): (entry, key) for entry in ENTRIES for key in entry.key_names()}
    for kind, place in kinds.items():
        read = reader_of(kind)
        checker = Draft7Validator({**builder.of(kind), "definitions": builder.definitions})
        for value in forms():
            with suppress(Unreadable):
                read(value)
                assert checker.is_valid(value), (place, value)


def test_all_units_are_accepted_in_any_case() -> None:
    definitions = validator("datacenter").schema["definitions"]
    tables = {"size": SIZES, "duration": DURATIONS, "frequency": FREQUENCIES}
    for name, units in {**tables, "link-rate": RATES, "byte-rate": BYTE_RATES}.items():
        for unit in units:
            for text in (f"2{unit}", f"1.5 {unit.upper() if unit.isascii() else unit}"):
                assert re.search(definitions[name]["pattern"], text), text


def test_what_editors_read_as_text_is_accepted() -> None:
    host = {"name": "h", "cores": "1_0", "memory": "1_000_000_000", "start": "yes", "boot": "1:30"}
    tree = {"hosts": [host], "clusters": [{"name": "c", "ha": "Off", "drs": "on"}]}
    assert marks("datacenter", {**tree, "hosts_per_process": 2}) == []


def test_every_kind_of_fault_is_accepted_with_its_keys() -> None:
    for kind in FaultKind:
        fault = {key.name: yaml.safe_load(key.example) for key in kind.spec.keys}
        fault |= {"kind": kind.value, "lasts": "1s", "targets": "a"}
        fault |= (
            {"direction": "in", "planes": "storage", "peers": ["b"]} if kind.spec.of_links else {}
        )
        assert marks("experiment", {"question": "?", "duration": 9, "faults": [fault]}) == []


DATACENTER = """
clusters: [{name: prod, drs: true, rules: [{name: r, kind: keep-apart, vms: "web-*"}]}]
hosts: [{name: "esx{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}]
vms: [{name: "web-{}", count: 2, vcpus: 2, memory: 4GiB, boot: 9s, workload: {kind: constant, percent: 40}}]
faults: {host_crash: {after: 1h, lasts: 1m}}
"""  # noqa: E501
EXPERIMENT = """
question: Well?
scenario: demo
duration: 2m
faults: [{kind: slow_host, at: 10s, lasts: 20s, targets: {role: host, count: 1}, percent: 50}]
hypotheses: [{that: vms_running_share >= 95%, when: edge}]
"""


@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ("drs: true", "drs: fully-automated"),
        ("keep-apart", "anti-affinity"),
        ('"esx{:02d}"', '"esx[01-04]"'),
        ("count: 4", "count: four"),
        ("count: 4", "count: 0"),
        ("cores: 8, ", ""),
        ("mhz: 2600", "mhz: 2.6"),
        ("memory: 64GiB", "ram: 64GiB"),
        ("64GiB", "64G"),
        ("memory: 4GiB", "memory: 4096"),
        ("vcpus: 2, ", ""),
        ("vcpus: 2", "vcpus: 2, cpu: 2"),
        ("boot: 9s", "boot: 9 sek"),
        ("boot: 9s", "disk: 40GiB"),
        ("boot: 9s", "ha: enabled"),
        ("boot: 9s", "volumes: [40GiB]"),
        ("percent: 40", "percent: 140"),
        ("kind: constant", "kind: sine"),
        ("host_crash", "host_failure"),
        ("faults: {h", "datastores: [ds-1]\nfaults: {h"),
        ("slow_host", "host_slow"),
        ("percent: 50", "percent: 50, latency: 1s"),
        (", percent: 50", ""),
        ("lasts: 20s, ", "lasts: soon, "),
        ("role: host", "role: server"),
        ("vms_running_share", "uptime"),
        (" >= 95%", ""),
        ("when: edge", "when: always"),
        ("duration: 2m", "length: 2m"),
        ("scenario: demo", "scenario: demo\nheartbeat: {intervall: 1s}"),
    ],
)
def test_a_typical_mistake_is_marked(right: str, wrong: str, tmp_path: Path) -> None:
    kind: FileKind = "datacenter" if right in DATACENTER else "experiment"
    text = DATACENTER if kind == "datacenter" else EXPERIMENT
    assert marks(kind, yaml.safe_load(text)) == []
    file = tmp_path / "file.yaml"
    file.write_text(text.replace(right, wrong))
    assert marks(kind, yaml.safe_load(file.read_text()))
    with pytest.raises(DatacenterFileError, match=r"file\.yaml, line \d: "):
        (load if kind == "datacenter" else experiment_file.load)(str(file))


@pytest.mark.parametrize(
    "keys",
    [
        "vms: [{match: 'db-*', boot: 3m}]",
        "hosts: [{match: [a, b], rack: R1}]",
        "networks: {port_groups: {match: web, vlan: 5}}",
        "study: {prices: {tiers: [{match: gold, level: 9}]}}",
        "flavours: {small: {memory: 2GiB}}",
        "failure_rates: {host_crash: {lasts: 1h}}",
    ],
)
def test_matches_and_missing_keys_need_a_base(keys: str) -> None:
    tree = yaml.safe_load(keys)
    assert marks("datacenter", {"base": "demo", **tree}) == []
    assert marks("datacenter", {"hosts": [{"name": "h", "cores": 8, "memory": "9GiB"}], **tree})


@pytest.mark.parametrize(
    "keys",
    [
        "vms: [{name: new, boot: 3m}]",
        "vms: [{match: db, boot: soon}]",
        "vms: [{match: 5}]",
        "clients: [{match: client}]",
        "hosts: [{match: h, nics: [{match: eth0}]}]",
    ],
)
def test_mistakes_beside_a_base_are_marked(keys: str) -> None:
    assert marks("datacenter", {"base": "demo", **yaml.safe_load(keys)})
