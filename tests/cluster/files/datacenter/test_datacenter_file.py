"""Datacenter files: possible contents, the resulting datacenter, and messages on mistakes."""

import math
import re
import textwrap
from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, check_heartbeat_speed, check_speed, load
from cluster.files.datacenter.schema import fault_schema, mistakes, schema
from cluster.files.datacenter.schema.entry import Entry
from cluster.live.launch.speed_limits import excess_of_speed
from fusion.errors import InvalidInput
from fusion.networks.switching.vlans import parse_vlans
from fusion.spec import (
    GIB,
    NO_DOM0,
    Bursts,
    Constant,
    CpuQos,
    Datacenter,
    Dom0,
    Nic,
    Placement,
    Sine,
    Step,
    Trace,
)

HOST = "{name: h, cores: 8, mhz: 2600, memory: 64GiB}"
SMALL = "vcpus: 1, mhz: 1000, memory: 1GiB"


@pytest.fixture
def write(tmp_path: Path) -> Write:
    return Write(tmp_path)


class Write:
    """Writes a file and loads it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def load(self, text: str, speed: float | None = None) -> Datacenter:
        path = self.folder / "test.yaml"
        path.write_text(textwrap.dedent(text), encoding="utf-8")
        return load(str(path), speed=speed)

    def mistakes(self, text: str) -> tuple[str, ...]:
        with pytest.raises(DatacenterFileError) as refused:
            self.load(text)
        lines = str(refused.value).splitlines()
        for line, mistake in zip(lines, refused.value.mistakes, strict=True):
            assert re.fullmatch(
                rf"(.*test\.yaml, line .*: )?{re.escape(mistake)}( at line 1)?", line
            )
        return tuple(each.replace(f"{self.folder}/", "") for each in refused.value.mistakes)

    def vm(self, vm: str, more: str = "") -> Datacenter:
        return self.load(f"datacenter: d\nhosts: [{HOST}]\nvms: [{{{vm}}}]\n{more}")

    def vm_mistakes(self, vm: str, more: str = "") -> tuple[str, ...]:
        return self.mistakes(f"datacenter: d\nhosts: [{HOST}]\nvms: [{{{vm}}}]\n{more}")

    def host_mistakes(self, host: str) -> tuple[str, ...]:
        return self.mistakes(f"datacenter: d\nhosts: [{{{host}}}]\n")


# Resulting datacenter


def test_minimal_file(write: Write) -> None:
    datacenter = write.load(f"datacenter: tiny\nhosts: [{HOST}]\n")
    assert (datacenter.name, datacenter.seed, datacenter.speed) == ("tiny", 1, 1.0)
    assert (datacenter.tick_s, datacenter.heartbeat_interval_s) == (1.0, 1.0)
    assert (datacenter.heartbeat_misses, datacenter.hosts_per_actor) == (3, 1)
    assert datacenter.first_port is None
    assert datacenter.vms == ()
    (cluster,) = datacenter.clusters
    assert (cluster.name, cluster.placement, cluster.ha) == ("default", Placement.BALANCE, True)
    assert not (cluster.drs or cluster.memory_overcommit or cluster.cpu_baseline)
    (host,) = datacenter.hosts
    assert (host.name, host.cluster, host.rack) == ("h", "default", "rack-1")
    assert (host.sockets, host.cores, host.core_mhz, host.memory_bytes) == (1, 8, 2600, 64 * GIB)
    assert host.dom0 == Dom0(vcpus=2, memory_bytes=3 * GIB)  # the white paper's share
    assert host.nics == (Nic("eth0", 10e9),)


def test_file_with_all_keys(write: Write) -> None:
    datacenter = write.load(
        """
        datacenter: full
        seed: 7
        speed: 2
        tick: 500ms
        heartbeat: {interval: 2s, misses: 5}
        hosts_per_actor: 10
        first_port: 17000
        clusters:
          - {name: a, placement: pack, ha: false, drs: true, memory_overcommit: true,
             cpu_baseline: x}
          - {name: b}
        flavours:
          small: {vcpus: 2, mhz: 2GHz, memory: 2GiB}
        hosts:
          - {cluster: a, name: "cna-{:02d}", count: 3, first: 9, rack: r1, sockets: 2, cores: 4,
             mhz: [1860, 2.66GHz], memory: 8GiB, dom0: none, cpu_generation: x,
             nics: [{name: eth0, link: 1Gbit/s}, {name: eth1, link: 100Mbps}]}
          - {cluster: b, name: solo, cores: 4, mhz: 2600, memory: 8GiB,
             dom0: {vcpus: 1, memory: 1GiB}}
        vms:
          - {cluster: a, name: "web-{}", count: 2, flavour: small, start: false, boot: 1m,
             shutdown: 0, virtualization: hvm,
             cpu: {limit: 3GHz, shares: 500, reservation: 500}}
          - {cluster: b, name: db, vcpus: 1, mhz: 1000, memory: 870MB}
        """
    )
    assert (datacenter.seed, datacenter.speed, datacenter.tick_s) == (7, 2.0, 0.5)
    assert (datacenter.heartbeat_interval_s, datacenter.heartbeat_misses) == (2.0, 5)
    assert (datacenter.hosts_per_actor, datacenter.first_port) == (10, 17000)
    a = datacenter.clusters[0]
    assert (a.placement, a.ha, a.drs, a.memory_overcommit, a.cpu_baseline) == (
        Placement.PACK,
        False,
        True,
        True,
        "x",
    )
    assert [host.name for host in datacenter.hosts] == ["cna-09", "cna-10", "cna-11", "solo"]
    assert [host.core_mhz for host in datacenter.hosts] == [1860, 2660, 1860, 2600]
    assert datacenter.hosts[0].dom0 == NO_DOM0
    assert datacenter.hosts[0].cores == 8
    assert datacenter.hosts[0].nics == (Nic("eth0", 1e9), Nic("eth1", 1e8))
    assert datacenter.hosts[3].dom0 == Dom0(1, GIB)
    web, _, db = datacenter.vms
    assert [vm.spec.name for vm in datacenter.vms] == ["web-1", "web-2", "db"]
    assert (web.group, web.start, db.group, db.start) == ("web-1..web-2", False, "db", True)
    assert web.spec.cpu == CpuQos(shares=500, limit_mhz=3000, reservation_mhz=500)
    assert (web.spec.boot_s, web.spec.shutdown_s, web.spec.cpu_mhz) == (60, 0, 4000)
    assert db.spec.cpu == CpuQos(shares=1000, limit_mhz=math.inf, reservation_mhz=0)
    assert (db.spec.memory_bytes, db.spec.workload) == (870_000_000, Constant(10))
    assert (db.spec.boot_s, db.spec.shutdown_s) == (10, 5)


def test_common_spellings_of_quantities(write: Write) -> None:
    template = """
        datacenter: d
        seed: {seed}
        heartbeat: {{interval: {interval}, misses: {three}}}
        clusters:
          - {{name: c, admission: {{policy: percentage, cpu: {third}, memory: 10}}}}
        hosts:
          - {{name: "h-{{}}", count: {two}, cores: 8, mhz: {mhz}, memory: {memory},
             dom0: {{vcpus: {two}, memory: {dom0}}}}}
        storage:
          arrays:
            - {{name: san, iops: {iops}, service_time: {service},
               datastores: [{{name: gold, capacity: {capacity}}}]}}
        vms:
          - {{name: v, vcpus: {two}, mhz: 1000, memory: 1GiB, boot: {boot},
             workload: {{kind: sine, mean: {mean}, amplitude: {amplitude}, period: {day},
                        phase: {phase}}}}}
        faults:
          slow_host: {{after: {hour}, lasts: {boot}, percent: {mean}}}
          lossy_link: {{after: {hour}, lasts: {boot}, loss: {loss}}}
        """
    plain = {
        **{"seed": 1, "interval": "1s", "two": 2, "three": 3, "third": 33, "mhz": 2600},
        **{"memory": "64GiB", "dom0": "3GiB", "iops": 5000, "service": "0.5ms"},
        **{"capacity": "5TB", "boot": "1m", "mean": 40, "amplitude": 30.5, "day": "24h"},
        **{"phase": "-6h", "hour": "1h", "loss": 0.3},
    }
    typed = {
        **{"seed": '"1"', "interval": "1 sec", "two": "'2'", "three": '"3"', "third": "33%"},
        **{"mhz": "2.6ghz", "memory": "64 gib", "dom0": "3Gi", "iops": '"5000"'},
        **{"service": "500us", "capacity": "5 tb", "boot": "00:01:00", "mean": "40 %"},
        **{"amplitude": '"30.5"', "day": "1 day", "phase": "-6 hours", "hour": "60 minutes"},
        "loss": "30%",
    }
    expected = write.load(template.format(**plain))
    assert write.load(template.format(**typed)) == expected
    assert expected.vms[0].spec.workload == Sine(40, 30.5, 86_400, -21_600)


@pytest.mark.parametrize(
    ("host", "vm", "place", "meant"),
    [
        ("memory: 128", "", "hosts[0].memory", "128GiB"),
        ("mhz: 2.6", "", "hosts[0].mhz[0]", "2.6GHz"),
        ("nics: [{name: e, link: 10}]", "", "hosts[0].nics[0].link", "10Gbit/s"),
        ("dom0: {memory: 3}", "", "hosts[0].dom0.memory", "3GiB"),
        ("", "memory: 4096", "vms[0].memory", "4096MiB"),
        ("", "mhz: 2.4", "vms[0].mhz", "2.4GHz"),
        ("", "volumes: [{size: 100}]", "vms[0].volumes[0].size", "100GiB"),
        ("", "cpu: {limit: 3}", "vms[0].cpu.limit", "3GHz"),
    ],
)
def test_a_forgotten_unit_is_suggested(
    write: Write, host: str, vm: str, place: str, meant: str
) -> None:
    def entry(given: str, rest: dict[str, str]) -> str:
        others = (f"{key}: {value}" for key, value in rest.items() if f"{key}: " not in given[:8])
        return ", ".join(filter(None, [given, *others]))

    hosts = entry(host, {"name": "h", "cores": "8", "mhz": "2600", "memory": "64GiB"})
    vms = entry(vm, {"name": "v", "vcpus": "1", "mhz": "1000", "memory": "1GiB"})
    (found,) = write.mistakes(f"datacenter: d\nhosts: [{{{hosts}}}]\nvms: [{{{vms}}}]\n")
    assert found.startswith(place.removesuffix("[0]"))
    assert found.endswith(f"did you mean {meant}?")


def test_shares_follow_the_vcpus(write: Write) -> None:
    datacenter = write.vm("name: a, vcpus: 4, mhz: 500, memory: 1GiB")
    assert datacenter.vms[0].spec.cpu.shares == 4000


@pytest.mark.parametrize(
    ("written", "workload"),
    [
        ("{kind: constant, percent: 40}", Constant(40)),
        ("{kind: sine, mean: 40, amplitude: 30, period: 1h}", Sine(40, 30, 3600, 0)),
        ("{kind: sine, mean: 4, amplitude: 3, period: 1h, phase: 5m}", Sine(4, 3, 3600, 300)),
        (
            "{kind: step, levels: [{at: 0s, percent: 1}, {at: 5m, percent: 80.5}]}",
            Step(((0, 1), (300, 80.5))),
        ),
        (
            "{kind: bursts, base: 5, peak: 90, mean_gap: 10m, mean_burst: 30s}",
            Bursts(5, 90, 600, 30),
        ),
    ],
)
def test_workloads(write: Write, written: str, workload: object) -> None:
    datacenter = write.vm(f"name: a, {SMALL}, workload: {written}")
    assert datacenter.vms[0].spec.workload == workload


def test_spread_deals_phases_evenly_over_the_group(write: Write) -> None:
    sine = "{kind: sine, mean: 40, amplitude: 30, period: 60s, phase: spread}"
    datacenter = write.vm(f"name: 'a-{{}}', count: 4, {SMALL}, workload: {sine}")
    phases = [vm.spec.workload.phase_s for vm in datacenter.vms]  # type: ignore[union-attr]
    assert phases == [0, 15, 30, 45]


def test_flavours_cut_a_group_into_equal_consecutive_blocks(write: Write) -> None:
    flavours = (
        "flavours: {x: {vcpus: 1, mhz: 1GHz, memory: 1GiB}, y: {vcpus: 2, mhz: 1GHz, memory: 1GiB}}"
    )
    datacenter = write.vm("name: 'a-{}', count: 5, flavours: [x, y]", flavours)
    assert [vm.spec.vcpus for vm in datacenter.vms] == [1, 1, 1, 2, 2]


def test_merge_keys_save_repetition(write: Write) -> None:
    datacenter = write.load(
        """
        datacenter: d
        hosts:
          - &rack {name: "h-{}", count: 2, rack: r1, cores: 8, mhz: 2600, memory: 64GiB}
          - {<<: *rack, first: 3, rack: r2}
        """
    )
    assert [(host.name, host.rack) for host in datacenter.hosts] == [
        ("h-1", "r1"),
        ("h-2", "r1"),
        ("h-3", "r2"),
        ("h-4", "r2"),
    ]


# Traces


def traces(folder: Path, *names: str) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for number, name in enumerate(names):
        (folder / name).write_text(f"{number}\n{number + 1}\n")


def test_one_trace_for_a_group_or_a_folder_with_one_per_vm(write: Write) -> None:
    # Created in another order than that of their names, which must not matter; hidden files are
    # ignored.
    traces(write.folder / "day", "b", "a", "B", ".hidden")
    one = write.vm(
        f"name: 'a-{{}}', count: 2, {SMALL}, workload: {{kind: trace, file: day/a, interval: 1m}}"
    )
    assert [vm.spec.workload for vm in one.vms] == [Trace(bytes([1, 2]), 60, "day/a")] * 2
    each = write.vm(f"name: 'a-{{}}', {SMALL}, workload: {{kind: traces, folder: day}}")
    assert [(vm.spec.name, vm.spec.workload) for vm in each.vms] == [
        ("a-1", Trace(bytes([2, 3]), 300, "day/B")),
        ("a-2", Trace(bytes([1, 2]), 300, "day/a")),
        ("a-3", Trace(bytes([0, 1]), 300, "day/b")),
    ]
    first = write.vm(f"name: 'a-{{}}', count: 2, {SMALL}, workload: {{kind: traces, folder: day}}")
    assert [vm.spec.workload for vm in first.vms] == [vm.spec.workload for vm in each.vms[:2]]


def test_traces_are_searched_beside_the_file_in_datasets_and_in_the_current_folder(
    write: Write, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    datasets, here = tmp_path_factory.mktemp("datasets"), tmp_path_factory.mktemp("here")
    monkeypatch.chdir(here)
    path = write.folder / "f.yaml"
    path.write_text(
        f"datacenter: d\nhosts: [{HOST}]\n"
        f"vms: [{{name: a, {SMALL}, workload: {{kind: trace, file: t}}}}]\n"
    )
    with pytest.raises(DatacenterFileError) as refused:
        load(str(path), datasets=datasets)
    assert "\n".join(refused.value.mistakes) == (
        f"vms[0].workload.file: 't' was not found in {write.folder}, {datasets}, {here}; set "
        "FUSION_DATASETS to the folder that contains it, or create one with 'fusion traces FOLDER "
        "--count 1', and specify its file here"
    )
    found = []
    for percent, folder in ((1, here), (2, datasets), (3, write.folder)):
        (folder / "t").write_text(f"{percent}\n")
        workload = load(str(path), datasets=datasets).vms[0].spec.workload
        assert isinstance(workload, Trace)
        found.append(workload.percents[0])
    assert found == [1, 2, 3]


def test_invalid_trace_files(write: Write) -> None:
    day = write.folder / "day"
    traces(day, "a")
    for name, text in (("b", ""), ("c", "1\n-2\n"), ("d", "1\n101\n"), ("e", "1\nx\n")):
        (day / name).write_text(text)
    (day / "f").write_bytes(b"\xff\xfe\x00")
    found = write.vm_mistakes(f"name: 'a-{{}}', {SMALL}, workload: {{kind: traces, folder: day}}")
    place = "vms[0].workload.folder"
    assert found == (
        f"{place}: day/b is empty; it needs one CPU percentage per line",
        f"{place}: day/c, line 2: a load of -2 % is negative; must be from 0 to 100",
        f"{place}: day/d, line 2: a load of 101 % is over 100; must be from 0 to 100",
        f"{place}: day/e, line 2: 'x' is not a percentage from 0 to 100",
        f"{place}: day/f is not UTF-16 text: line 1 has an invalid byte, so it is damaged or mixes "
        "encodings; export it again, or save it as UTF-8",
    )


def test_a_wrong_folder_is_not_read_to_its_end(write: Write) -> None:
    day = write.folder / "day"
    day.mkdir()
    for number in range(20):
        (day / f"{number:02d}").write_text("no trace\n")
    found = write.vm_mistakes(f"name: 'a-{{}}', {SMALL}, workload: {{kind: traces, folder: day}}")
    assert len(found) == 5


@pytest.mark.parametrize(
    ("workload", "mistake"),
    [
        (
            "kind: trace, file: day",
            "file: 'day' is a folder; use kind: traces, or specify a file",
        ),
        ("kind: traces, folder: day/a", "folder: 'day/a' is a file; use kind: trace"),
        ("kind: traces, folder: away", "folder: 'away' was not found in "),
        (
            "kind: traces, folder: bare",
            "folder: folder bare doesn't contain any files; generate synthetic",
        ),
        (f"kind: trace, file: {'x' * 300}", "cannot be read: File name too long"),
    ],
)
def test_missing_traces(write: Write, workload: str, mistake: str) -> None:
    traces(write.folder / "day", "a")
    (write.folder / "bare").mkdir()
    (found,) = write.vm_mistakes(f"name: 'a-{{}}', {SMALL}, workload: {{{workload}}}")
    assert found.startswith("vms[0].workload.")
    assert mistake in found


def test_more_vms_than_traces(write: Write) -> None:
    traces(write.folder / "day", "a", "b")
    assert write.vm_mistakes(
        f"name: 'a-{{}}', count: 3, {SMALL}, workload: {{kind: traces, folder: day}}"
    ) == (
        "vms[0].workload.folder: folder day has only 2 traces, but count is 3; use at most 2, or "
        "remove count",
    )


# Sources of files


def test_later_names_of_keys_mean_the_same(write: Write) -> None:
    assert write.load(f"hosts: [{HOST}]\nhosts_per_process: 3\n").hosts_per_actor == 3
    both = f"hosts: [{HOST}]\nhosts_per_process: 3\nhosts_per_actor: 3\n"
    assert write.mistakes(both) == (
        "hosts_per_process: hosts_per_actor is another name for the same key; use only one of them",
    )


def test_sources_that_cannot_be_read(tmp_path: Path) -> None:
    latin = tmp_path / "latin.yaml"
    latin.write_bytes("datacenter: caf\xe9".encode("latin-1"))
    for source, sentence in {
        "demmo": "'demmo' is neither a file nor a packaged scenario; did you mean demo?",
        "absent.yaml": "absent.yaml cannot be read: No such file or directory",
        f"{tmp_path}/absent": f"{tmp_path}/absent cannot be read: No such file or directory",
        str(tmp_path): f"{tmp_path} cannot be read: Is a directory",
        f"{tmp_path}/latn.yaml": f"No such file or directory; did you mean {latin}?",
        f"{tmp_path}/latin": f"No such file or directory; did you mean {latin}?",
        "demo.yaml": "demo is packaged, so you can get a copy with 'fusion example demo'",
        "x" * 300: "cannot be read: File name too long",
        "x" * 300 + ".yaml": "cannot be read: File name too long",
        str(latin): "latin.yaml is not UTF-8 text: line 1 has an invalid byte after 'datacenter: "
        "caf', so it probably uses a code page, such as cp1252 (Windows-1252) or gbk; save it as "
        "UTF-8",
    }.items():
        with pytest.raises(DatacenterFileError) as refused:
            load(source)
        assert sentence in str(refused.value)
        assert len(refused.value.mistakes) == 1


def test_a_file_is_found_that_was_named_without_its_ending(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop.yml").write_text(f"hosts: [{HOST}]\n")
    with pytest.raises(DatacenterFileError, match=r"did you mean shop\.yml\?"):
        load("shop")


def test_a_file_takes_precedence_over_a_scenario_and_a_folder_does_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "demo").mkdir()
    assert load("demo").name == "demo"
    (tmp_path / "demo").rmdir()
    (tmp_path / "demo").write_text(f"datacenter: mine\nhosts: [{HOST}]\n")
    assert load("demo").name == "mine"


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "test.yaml is empty; start with a line such as datacenter: demo"),
        ("# nothing\n", "test.yaml is empty; start with a line such as datacenter: demo"),
        ("a: [1\nb: 2\n", "test.yaml, line 2, column 2: invalid YAML: "),
        ("a: b: c\n", "test.yaml, line 1, column 5: invalid YAML: "),
        ("a:\n\t- b\n", "indent with spaces, not tabs"),
        ("a: [{name: “b-{}”, c: 1}]\n", 'use straight quotes (") instead of'),
        ("a: [{name: b-{:02d}, c: 1}]\n", 'put the name in quotes: "b-{:02d}"'),
        ("a: [{name: 'b-{}', d: e-{}}]\n", 'put the name in quotes: "e-{}"'),
        ("a:\n  - name: {}-b\n", 'put the name in quotes: "{}-b"'),
        ("a: [{b: 1}\nc: 2\n", "the bracket at line 1, column 4 isn't closed"),
        (
            "a:\n- b: 1\n  c: 2\n d: 3\n",
            "indent it to match the block that starts at line 1, column 1",
        ),
        ("a:\u00a0b\nc: d\n", "replace the non-breaking space with a regular space"),
        ("a: *b\n", "test.yaml, line 1, column 4: invalid YAML: found undefined alias"),
        ("a: !python/object:os.system x\n", "could not determine a constructor for the tag"),
        ("a: 1\n---\nb: 2\n", "test.yaml, line 2, column 1: invalid YAML: "),
        ("a: 2024-99-99\n", "test.yaml, line 1: YAML can't read this value: "),
        (f"a: {'9' * 5000}\n", "test.yaml, line 1: a 5,000-digit number is too long"),
        ("a: \x01\n", "test.yaml, line 1: invalid YAML: it contains the control character"),
        ("[" * 100_000 + "]" * 100_000, "test.yaml is nested too deeply"),
        ("[1, 2]\n", "the file is a list; remove the dashes before its keys"),
        ("just text\n", "'just text' is not a mapping; use key: value pairs"),
    ],
)
def test_files_that_are_not_a_yaml_mapping(write: Write, text: str, sentence: str) -> None:
    (found,) = write.mistakes(text)
    assert sentence in found


@pytest.mark.parametrize(
    ("vm", "place", "cause"),
    [
        (
            "mhz: 2,6GHz",
            "mhz",
            "'2,6GHz' contains a comma, which ends a value inside braces; use 2.6GHz",
        ),
        ("workload: {kind: constant, percent: 12,5}", "workload.percent", "use 12.5"),
        ("workload: {percent: 12, 5%, kind: constant}", "workload.percent", "use 12.5%"),
        ("memory: 2,048MiB", "memory", "use 2048MiB, or 2.048MiB if you meant a decimal comma"),
        ("boot: 1,5 minutes, shutdown: 1,5 minutes", "boot", "use 1.5 minutes"),
        ("mhz: '2,6GHz'", "mhz", "'2,6GHz' contains a comma; use 2.6GHz"),
        ("vcpus: '1,5'", "vcpus", "'1,5' contains a comma; use 1.5"),
    ],
)
def test_a_decimal_comma_is_reported(write: Write, vm: str, place: str, cause: str) -> None:
    size = {"vcpus": "1", "mhz": "1000", "memory": "1GiB"}
    rest = "".join(f", {key}: {value}" for key, value in size.items() if f"{key}:" not in vm)
    found = write.vm_mistakes(f"name: v, {vm}{rest}")
    assert found[0].startswith(f"vms[0].{place}: ")
    assert found[0].endswith(cause)
    assert len(found) == vm.count("minutes") or len(found) == 1


def test_keys_written_twice(write: Write) -> None:
    assert write.mistakes(
        """\
        datacenter: d
        seed: 1
        hosts: [{name: h, cores: 8, cores: 4, mhz: 2600, memory: lots}]
        seed: 2
        """
    ) == (
        "hosts[0].cores: specified twice, on line 3; remove one",
        "seed: specified twice, on lines 2 and 4; remove one",
        "hosts[0].memory: 'lots' is not a size; use a value such as 128GiB",
    )


def test_huge_values_from_aliases_are_shown_briefly(write: Write) -> None:
    text = "a0: &a0 [x, x, x, x, x, x, x, x]\n"
    for level in range(1, 6):  # within the limit of aliases
        text += f"a{level}: &a{level} [{', '.join([f'*a{level - 1}'] * 8)}]\n"
    text += "tick: *a5\nspeed: *a5\nself: &self [*self]\n"
    found = write.mistakes(text)
    assert any(each.startswith("tick: a list is not a duration") for each in found)
    all_keys = ", ".join(schema.DatacenterFile.key_names())
    assert max(len(each.replace(all_keys, "")) for each in found) < 110


# Mistakes in single values


@pytest.mark.parametrize(
    ("host", "mistake"),
    [
        ("memory: lots", "memory: 'lots' is not a size; use a value such as 128GiB"),
        ("memory: 0", "memory: 0 is too small; it must be above 0"),
        ("memory: -1GiB", "memory: '-1GiB' is not a size; use a value such as 128GiB"),
        ("memory: .nan", "memory: nan is not a size; use a value such as 128GiB"),
        ("memory: ~", "memory: empty; add a value, or remove the key"),
        ("memroy: 1GiB", "memroy: unknown key; did you mean memory?"),
        ("zzz: 1", "zzz: unknown key; valid keys: name, cluster, count, first, rack, sockets,"),
        ("cores: 0", "cores: 0 is too small; it must be at least 1"),
        ("cores: 1.5", "cores: 1.5 is not a whole number; for example, cores: 8"),
        ("cores: '8x'", "cores: '8x' is not a whole number; for example, cores: 8"),
        ("cores: true", "cores: true is not a whole number; for example, cores: 8"),
        ("sockets: 65", "sockets: 65 is too large; it must be at most 64"),
        ("count: 100001", "count: 100001 is too large; it must be at most 100000"),
        ("count: 0", "count: 0 is too small; it must be at least 1"),
        ("mhz: fast", "mhz: 'fast' is not a frequency; use a value such as 2600MHz or 2.6GHz"),
        ("mhz: [2600, -1]", "mhz[1]: -1 is not a frequency; use a value such as 2600MHz or 2.6GHz"),
        ("mhz: []", "mhz: [] is empty; for example, mhz: 2600"),
        ("dom0: some", "dom0: must be none, or a mapping such as {vcpus: 2, memory: 3GiB}"),
        ("dom0: {vcpu: 1}", "dom0.vcpu: unknown key; did you mean vcpus?"),
        ("nics: {name: a}", "nics: expected a list, not a single entry; start it with a dash"),
        (
            "nics: [{name: a, link: 10GB}]",
            "nics[0].link: '10GB' is not a link rate; use a value such as 10Gbit/s",
        ),
        ("nics: [{link: 1Gbit/s}]", "nics[0].name: missing; for example, name: eth0"),
        ("rack: 5", "rack: 5 is not text; put it in quotes"),
        ("rack: a/b", "rack: 'a/b' is not a valid name; try a-b (up to 63"),
        ("name: ..", "name: '..' is not a valid name; try name-1 (up to 63"),
        (f"name: {'x' * 64}", "name: a 64-character name is too long; use at most 63"),
        ("name: 'h-{:5d}'", "name: 'h-    1' is not a valid name"),
        (
            "name: 'h-{}-{}'",
            "name: 'h-{}-{}' is not a valid name pattern; use exactly one {} or {:02d}",
        ),
        ("name: 'h-{0.__class__}'", "is not a valid name pattern"),
        ("name: 'h-{:99d}'", "name: a 101-character name is too long; use at most 63"),
        ("name: 'h-{'", "name: 'h-{' is not a valid name pattern"),
    ],
)
def test_invalid_values_of_hosts(write: Write, host: str, mistake: str) -> None:
    given = dict.fromkeys([host.partition(":")[0]])
    rest = {"name": "h", "cores": "8", "mhz": "2600", "memory": "64GiB"}
    others = "".join(f", {key}: {value}" for key, value in rest.items() if key not in given)
    (found,) = write.host_mistakes(host + others)
    assert found.startswith("hosts[0].")
    assert mistake in found


@pytest.mark.parametrize(
    ("vm", "mistake"),
    [
        (
            "workload: {kind: sin}",
            "workload.kind: 'sin' is not a workload kind; did you mean sine?",
        ),
        (
            "workload: {kind: 5}",
            "workload.kind: '5' is not a workload kind; choices: constant, sine",
        ),
        ("workload: {percent: 5}", "workload.kind: missing; for example, kind: constant"),
        (
            "workload: busy",
            "workload: 'busy' is not a mapping; for example, workload: {kind: constant, ",
        ),
        (
            "workload: {kind: constant, percent: 101}",
            "workload.percent: 101 is too large; it must be at most 100",
        ),
        (
            "workload: {kind: constant, percent: 40 W}",
            "workload.percent: '40 W' is not a number; for example, percent: 40",
        ),
        (
            "workload: {kind: constant, percent: .nan}",
            "workload.percent: nan is ",
        ),
        (
            "workload: {kind: constant, percent: 1, percnt: 2}",
            "workload.percnt: unknown key; did you mean percent?",
        ),
        (
            "workload: {kind: sine, mean: 1, amplitude: 1, period: 0}",
            "workload.period: 0 is too small; it must be above 0",
        ),
        (
            "workload: {kind: bursts, base: 1, peak: 9, mean_gap: 0.1ms, mean_burst: 1s}",
            "workload.mean_gap: 0.0001 s is too short for a load step; it must be 1ms or more",
        ),
        (
            "workload: {kind: sine, mean: 1, amplitude: 1, period: 1h, phase: sprad}",
            "workload.phase: 'sprad' is not a duration; use a value such as 300s or 5m",
        ),
        ("workload: {kind: step, levels: []}", "workload.levels: [] is empty; for example,"),
        (
            "workload: {kind: step, levels: [{at: 0}]}",
            "workload.levels[0].percent: missing; for example, percent: 40",
        ),
        (
            "workload: {kind: step, levels: [{at: 5m, percent: 1}, {at: 5m, percent: 2}]}",
            "workload.levels[1].at: 5m is not later than 5m; list the levels in chronological "
            "order",
        ),
        (
            "workload: {kind: bursts, base: 9, peak: 5, mean_gap: 1m, mean_burst: 1m}",
            "workload.peak: 5 is below the base of 9; swap the two",
        ),
        ("workload: {kind: trace, file: ''}", "workload.file: '' is empty; for example,"),
        ("cpu: {shares: 0}", "cpu.shares: 0 is too small; it must be at least 1"),
        ("cpu: {limit: 0}", "cpu.limit: 0 is too small; it must be above 0"),
        ("cpu: {reservation: -5}", "cpu.reservation: -5 is not a frequency"),
        (
            "disk: 20GB",
            "disk: '20GB' is not a disk load; to set a disk size, use volumes",
        ),
        ("datastore: ds-1", "datastore: unknown key; it belongs in vms[].volumes[].datastore"),
        ("nics: [{ip: 10.0.0.1}]", "nics[0].ip: unknown key; did you mean address?"),
        ("auto_scale: yes", "auto_scale: 'true' is not a valid range; use the form 2..8"),
        ("boot: soon", "boot: 'soon' is not a duration; use a value such as 300s or 5m"),
        ("start: 1", "start: 1 is not true or false"),
        (
            "virtualization: pv",
            "virtualization: 'pv' is not supported: FusionCompute supports only full "
            "virtualisation (hvm)",
        ),
    ],
)
def test_invalid_values_of_vms(write: Write, vm: str, mistake: str) -> None:
    (found,) = write.vm_mistakes(f"name: a, {SMALL}, {vm}")
    assert found.startswith("vms[0].")
    assert mistake in found


@pytest.mark.parametrize(
    ("line", "mistake"),
    [
        ("seed: -1", "seed: -1 is too small; it must be at least 0"),
        ("speed: 0", "speed: 0 is too small; it must be above 0"),
        ("speed: .inf", "speed: inf is "),
        ("tick: 0", "tick: 0 is too small; it must be above 0"),
        (
            "heartbeat: {misses: 1}",
            "heartbeat.misses: 1 gives a timeout of one heartbeat, so every late heartbeat would "
            "count as a failure; it must be at least 2",
        ),
        (
            "heartbeat: 1s",
            "heartbeat: '1s' is not a mapping; for example, heartbeat: {interval: 1s}",
        ),
        (
            "hosts_per_actor: many",
            "hosts_per_actor: 'many' is not a whole number; use a number of hosts, or auto",
        ),
        ("hosts_per_actor: 0", "hosts_per_actor: 0 is too small; it must be at least 1"),
        ("hosts_per_process: 0", "hosts_per_process: 0 is too small; it must be at least 1"),
        ("first_port: 80", "first_port: 80 is too small; it must be at least 1024"),
        ("first_port: 70000", "first_port: 70000 is too large; it must be at most 65535"),
        ("clusters: []", "clusters: [] is empty; for example, clusters: [{name: production}]"),
        (
            "clusters: [{name: a, placement: spread}]",
            "clusters[0].placement: 'spread' is not valid; use balance or pack",
        ),
        ("clusters: [{name: a, ha: maybe}]", "clusters[0].ha: 'maybe' is not true or false"),
        (
            "flavours: {'a b': {vcpus: 1, mhz: 1, memory: 1}}",
            "flavours.a b: 'a b' is not a valid name; try a-b",
        ),
        (
            "flavours: {a: {vcpus: 1, mhz: 1, memry: 1}}",
            "flavours.a.memry: unknown key; did you mean memory?",
        ),
        ("5: x", "this key is not text; put it in quotes"),
        ("host: x", "host: unknown key; did you mean hosts?"),
    ],
)
def test_invalid_values_of_the_datacenter(write: Write, line: str, mistake: str) -> None:
    found = write.mistakes(f"datacenter: d\nhosts: [{HOST}]\n{line}\n")
    assert any(each.startswith(mistake) or mistake in each for each in found)


def test_a_datacenter_without_a_name_has_that_of_its_file(write: Write) -> None:
    path = write.folder / "lab.v2.yaml"
    path.write_text("hosts: [{name: h, cores: 8, mhz: 2000, memory: 64GiB}]")
    assert load(str(path)).name == "lab.v2"
    renamed = path.rename(write.folder / "my lab.yaml")
    assert load(str(renamed)).name == "my-lab"


def test_a_datacenter_needs_hosts(write: Write) -> None:
    assert write.mistakes("seed: 1\n") == (
        f"hosts: missing; for example, hosts: {mistakes.EXAMPLES['hosts']}",
    )
    (found,) = write.mistakes("datacenter: d\nhosts: []\n")
    assert found.startswith("hosts: [] is empty; for example, hosts: [{name: cna-01")


def test_many_mistakes_are_reported_together(write: Write) -> None:
    found = write.mistakes(
        """
        datacenter: d
        speed: fast
        hosts:
          - {name: h, cores: 8, mhz: x, memory: lots}
          - {name: g, cores: 0, mhz: 1GHz, memory: 1GiB}
        vms:
          - {name: v, boot: soon, workload: {kind: sine}}
        """
    )
    assert [each.split(": ")[0] for each in found] == [
        "speed",
        "hosts[0].mhz",
        "hosts[0].memory",
        "hosts[1].cores",
        "vms[0].workload.mean",
        "vms[0].workload.amplitude",
        "vms[0].workload.period",
        "vms[0].boot",
    ]


# Mistakes between entries


def test_unknown_references(write: Write) -> None:
    assert write.mistakes(
        f"""
        datacenter: d
        clusters: [{{name: production}}, {{name: lab}}]
        flavours: {{small: {{{SMALL}}}}}
        hosts:
          - {{name: h, cluster: producton, cores: 8, mhz: 2600, memory: 64GiB}}
          - {{name: g, cores: 8, mhz: 2600, memory: 64GiB}}
        vms:
          - {{name: a, cluster: zzz, flavour: smal}}
          - {{name: b, cluster: lab, flavours: [small, huge]}}
        """
    ) == (
        "hosts[0].cluster: cluster 'producton' not found in this file; did you mean production?",
        "hosts[1].cluster: missing; specify one of production, lab",
        "vms[0].cluster: cluster 'zzz' not found in this file; available: production, lab",
        "vms[0].flavour: flavour 'smal' not found in this file; did you mean small?",
        "vms[1].flavours[1]: flavour 'huge' not found in this file; available: small",
    )


@pytest.mark.parametrize(
    ("vm", "mistake"),
    [
        ("name: a", "vms[0].flavour: missing; specify a flavour, or vcpus and memory"),
        ("name: a, vcpus: 1", "vms[0].memory: missing; for example, memory: 4GiB"),
        (
            "name: a, flavour: s, vcpus: 1",
            "vms[0].vcpus: can't be used together with flavour; remove one of the two",
        ),
        (
            "name: a, flavour: s, flavours: [s]",
            "vms[0].flavours: can't be used together with flavour; remove one of the two",
        ),
        (
            "name: a, flavour: s",
            "vms[0].flavour: flavour 's' not found in this file; none are defined",
        ),
        (
            f"name: a, count: 2, {SMALL}",
            "vms[0].name: 'a' would give all 2 the same name; use a pattern, such as a-{:02d}",
        ),
        (
            f"name: '{'x' * 60}{{}}', count: 1000, {SMALL}",
            f"vms[0].name: '{'x' * 60}1000' is too long; a name can have at most 63 characters",
        ),
        (
            f"name: 'i-{{:08d}}', first: 5, {SMALL}",
            "vms[0].name: 'i-00000005' looks like a VM ID; choose another name",
        ),
    ],
)
def test_vm_groups_that_contradict_themselves(write: Write, vm: str, mistake: str) -> None:
    assert write.vm_mistakes(vm) == (mistake,)


@pytest.mark.parametrize("name", ["vrm", "bmc", "'chassis-{}'"])
def test_hosts_cannot_have_names_of_other_parties(write: Write, name: str) -> None:
    (found,) = write.host_mistakes(f"name: {name}, cores: 8, mhz: 2600, memory: 64GiB")
    assert "is reserved for another datacenter component; choose another name" in found


def test_of_very_many_names_a_message_shows_some(write: Write) -> None:
    hosts = "hosts: [{name: h, cores: 8, mhz: 2600, memory: 64GiB}]"
    text = "{hosts}\nvms: [{{name: 'a{{}}', count: {count}, {size}}}]\nclients: [{{vms: [zzz]}}]"
    (few,) = write.mistakes(text.format(hosts=hosts, count=3, size=SMALL))
    assert few == "clients[0].vms[0]: VM 'zzz' not found in this file; available: a1, a2, a3"
    (many,) = write.mistakes(text.format(hosts=hosts, count=1000, size=SMALL))
    assert many.endswith("available (among others): a1, a2, a3, a4")


def test_lists_of_words_are_answered_with_examples(write: Write) -> None:
    (card,) = write.host_mistakes("name: h, cores: 8, mhz: 2600, memory: 64GiB, nics: [eth0]")
    assert card.endswith("for example, nics: [{name: eth0, link: 10Gbit/s}]")


def test_duplicate_names(write: Write) -> None:
    assert write.mistakes(
        f"""
        datacenter: d
        clusters: [{{name: a}}, {{name: a}}]
        hosts:
          - {{cluster: a, name: "h-{{}}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}}
          - {{cluster: a, name: "h-{{}}", first: 3, count: 4, cores: 8, mhz: 2600, memory: 64GiB}}
          - {{cluster: a, name: g, cores: 8, mhz: 2600, memory: 64GiB,
             nics: [{{name: e, link: 1Gbit/s}}, {{name: e, link: 1Gbit/s}}]}}
        vms:
          - {{cluster: a, name: g, {SMALL}}}
          - {{cluster: a, name: g, {SMALL}}}
        """
    ) == (
        "clusters[1].name: 'a' is already used in clusters[0]; change the name or the first number",
        "hosts[1].name: 'h-3' (and 1 more) is already used in hosts[0]; change the name or the "
        "first number",
        "vms[1].name: 'g' is already used in vms[0]; change the name or the first number",
        "hosts[2].nics[1].name: 'e' is already used in hosts[2].nics[0]; change the name or the "
        "first number",
    )


@pytest.mark.parametrize(
    ("vm", "mistake"),
    [
        (
            "vcpus: 9, mhz: 1000, memory: 1GiB",
            "vms[0].vcpus: 9 vCPUs is more than any host in cluster default has for VMs "
            "(at most 8 CPUs); reduce it, or use a larger host",
        ),
        (
            "vcpus: 1, mhz: 1000, memory: 62GiB",  # 64 less Dom0's 3
            "vms[0].memory: 62 GiB of memory is more than any host in cluster default has for "
            "VMs (at most 61 GiB); reduce it, or use a larger host",
        ),
        (
            "vcpus: 8, mhz: 2600, memory: 1GiB, cpu: {reservation: 16GHz}",  # 6 cores of 2.6 GHz
            "vms[0].cpu.reservation: a reservation of 16 GHz is more than any host in cluster "
            "default has for VMs (at most 15.6 GHz); reduce it, or use a larger host",
        ),
        (
            "vcpus: 1, mhz: 1000, memory: 1GiB, cpu: {reservation: 2GHz}",
            "vms[0].cpu.reservation: 2 GHz is more than the VM can use (1 vCPUs of 1 GHz); "
            "must be at most 1 GHz",
        ),
        (
            "vcpus: 2, mhz: 1000, memory: 1GiB, cpu: {reservation: 2GHz, limit: 1GHz}",
            "vms[0].cpu.reservation: 2 GHz is more than the limit of 1 GHz; "
            "lower the reservation, or raise the limit",
        ),
    ],
)
def test_vms_that_fit_no_host(write: Write, vm: str, mistake: str) -> None:
    assert write.vm_mistakes(f"name: a, {vm}") == (mistake,)


def test_a_vm_that_just_fits_is_accepted(write: Write) -> None:
    write.vm("name: a, vcpus: 8, mhz: 2600, memory: 61GiB, cpu: {reservation: 15.6GHz}")


def test_a_vm_must_fit_one_host_in_every_way(write: Write) -> None:
    hosts = """
        datacenter: d
        clusters: [{name: a}, {name: b}, {name: c}]
        flavours: {big: {vcpus: 16, mhz: 1000, memory: 32GiB}}
        hosts:
          - {cluster: a, name: wide, cores: 32, mhz: 2600, memory: 16GiB}
          - {cluster: a, name: deep, cores: 8, mhz: 2600, memory: 64GiB}
          - {cluster: b, name: both, cores: 32, mhz: 2600, memory: 64GiB}
        vms:
    """
    assert write.load(hosts + "      - {cluster: b, name: v, flavour: big}\n").vms
    assert write.mistakes(hosts + "      - {cluster: a, name: v, flavour: big}\n") == (
        "vms[0].flavour: no single host in cluster a has all of: "
        "16 vCPUs, 32 GiB of memory, a reservation of 0 MHz; make one of its hosts larger",
    )
    assert write.mistakes(hosts + "      - {cluster: c, name: v, flavour: big}\n") == (
        "vms[0].cluster: cluster c has no hosts; add some, or choose another cluster",
    )


@pytest.mark.parametrize(
    ("host", "mistake"),
    [
        (
            "cores: 2, memory: 64GiB",
            "hosts[0].dom0: 2 vCPUs (the default) for Dom0 would leave none of the 2 cores for "
            "VMs; give it fewer, or set dom0: none",
        ),
        (
            "cores: 4, memory: 3GiB, dom0: {vcpus: 1}",
            "hosts[0].dom0: 3 GiB for Dom0 would leave none of the host's 3 GiB for VMs; give it "
            "less, or set dom0: none",
        ),
    ],
)
def test_dom0_leaves_something(write: Write, host: str, mistake: str) -> None:
    assert write.host_mistakes(f"name: h, mhz: 2600, {host}") == (mistake,)


def test_a_tick_is_not_longer_than_a_heartbeat(write: Write) -> None:
    faster = f"datacenter: d\nheartbeat: {{interval: 500ms}}\nhosts: [{HOST}]\n"
    assert write.load(faster).tick_s == 0.5
    assert write.mistakes(f"datacenter: d\ntick: 2s\nhosts: [{HOST}]\n") == (
        "tick: 2s is longer than the 1s heartbeat interval, so reports would repeat; the tick "
        "must not exceed that interval",
    )


# Speed


SPEED_8 = (
    "speed: at 8, a 1 s heartbeat takes 0.125 s of wall time, but the minimum is 0.25 s; use a "
    "speed of at most 4"
)


def test_only_several_machines_limit_the_speed(write: Write) -> None:
    text = f"datacenter: d\nhosts: [{HOST}]\n"
    assert write.load(text + "speed: 8\n").speed == 8
    assert write.load(text + "speed: 8\n", speed=2).speed == 2
    assert excess_of_speed(write.load(text, speed=8), p99_s=0.001) == SPEED_8
    assert excess_of_speed(write.load(text, speed=4), p99_s=0.001) == ""


@pytest.mark.parametrize("speed", [0.0, -1.0, math.nan, math.inf])
def test_a_speed_is_a_number_above_0(speed: float) -> None:
    with pytest.raises(InvalidInput, match=r"speed: .* is not valid; it must be above 0"):
        check_speed(speed)


@pytest.mark.parametrize("interval_s", [0.1, 0.3, 1.0, 7.7777777, 300.0])
def test_the_suggested_speed_is_accepted(interval_s: float) -> None:
    with pytest.raises(InvalidInput) as refused:
        check_heartbeat_speed(1e6, interval_s)
    named = float(str(refused.value).partition("at most ")[2].partition(" ")[0])
    check_heartbeat_speed(named, interval_s)
    assert named == pytest.approx(interval_s / 0.25, rel=1e-3)


def test_every_required_key_has_an_example() -> None:
    models = [
        model
        for model in [
            *fault_schema.ENTRIES.values(),
            *{**vars(fault_schema), **vars(schema)}.values(),
        ]
        if isinstance(model, type) and issubclass(model, Entry)
    ]
    required = {key for model in models for key in model.required_keys()}
    assert required - {"name"} <= set(mistakes.EXAMPLES)


CURVE = "[100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200.5]"


def power_of(write: Write, power: str) -> list[tuple[float, ...]]:
    text = f"{{name: 'h-{{}}', count: 3, cores: 8, mhz: 2600, memory: 64GiB, power: {power}}}"
    return [host.power_watts for host in write.load(f"datacenter: d\nhosts: [{text}]").hosts]


def test_power_curves_are_assigned_in_turn(write: Write) -> None:
    one = (100.0, 110.0, 120.0, 130.0, 140.0, 150.0, 160.0, 170.0, 180.0, 190.0, 200.5)
    flat = (50.0,) * 11
    assert power_of(write, CURVE) == [one] * 3
    assert power_of(write, f"[{CURVE}, {[50] * 11}]") == [one, flat, one]


@pytest.mark.parametrize(
    ("power", "mistake"),
    [
        ("[1, 2, 3]", "[1, 2, 3] is not a power curve; specify 11 numbers (the watts at"),
        ("[]", "[] is not a power curve"),
        ("200W", "'200W' is not a power curve"),
        (str([1] * 10 + [-5]), "-5 is not a number of watts; it must be 0 or more"),
        (str([1] * 10 + ["x"]), "'x' is not a number of watts"),
        (f"[{CURVE}, [1]]", "[1] is not a power curve"),
    ],
)
def test_mistakes_in_power_curves(write: Write, power: str, mistake: str) -> None:
    with pytest.raises(DatacenterFileError) as refused:
        power_of(write, power)
    assert refused.value.mistakes[0].startswith(f"hosts[0].power: {mistake}")


@pytest.mark.parametrize("trunk", ["10,20", "10, 20, 30", "1-5,9", "1-5, 9,12-14"])
def test_vlans_inside_braces_are_a_list(write: Write, trunk: str) -> None:
    group = f"{{name: all, trunk: {trunk}, native: 99}}"
    network = write.load(f"hosts: [{HOST}]\nnetworks: {{port_groups: [{group}]}}\n").network
    assert network is not None
    assert str(parse_vlans(network.port_groups["all"].vlans)) == str(parse_vlans(trunk))
    assert network.port_groups["all"].native == 99
