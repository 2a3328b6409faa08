"""The library as a whole: its names and types, its counterparts of commands, and its examples."""

import importlib
import inspect
import pkgutil
import re
import runpy
import typing
from collections.abc import Iterable
from contextlib import suppress
from functools import wraps
from pathlib import Path

import pytest

import cluster
from cluster import Datacenter, Handle, InvalidInput
from cluster.api import handles
from cluster.api.handles.handle import Driven
from cluster.api.handles.records import Fields, fields_of
from cluster.cli import main
from scripts import write_library_reference as reference
from tests.support.library_tour import FILE, sites, whole
from tests.support.plugins.seeded_tests import rest_at_night

ROOT = Path(__file__).parents[3]
CLASSES = [kind for name in cluster.__all__ if inspect.isclass(kind := getattr(cluster, name))]

#: Commands that do nothing to a running datacenter, or work with its files.
WITHOUT_COUNTERPART = (
    r"(demo|study|import|docs|example|schema|collect|audit|sim|replay|validate|traces|observe)\b.*"
    r"|chaos (run|random|survey|compare|list)|state export"
)


def commands(command, words):
    if words and getattr(command, "invoke_without_command", True):
        yield " ".join(words)
    for name, below in getattr(command, "commands", {}).items():
        yield from commands(below, [*words, name])


def test_each_command_has_a_counterpart():
    known = set(commands(main.whole_command(), []))
    wanted = {each for each in known if not re.fullmatch(WITHOUT_COUNTERPART, each)}
    found = reference.counterparts()
    assert sorted(wanted - set(found)) == []
    assert sorted(set(found) - known) == []
    for name in found.values():
        kind, _, member = name.partition(".")
        assert member in {*dir(getattr(cluster, kind)), *fields_of(getattr(cluster, kind))}, name


def test_all_handles_are_exported():
    for each in pkgutil.iter_modules(handles.__path__, f"{handles.__name__}."):
        module = importlib.import_module(each.name)
        for name in getattr(module, "__all__", ()):
            assert getattr(cluster, name) is getattr(module, name)


def test_the_reference_is_up_to_date():
    written = reference.PAGE.read_text(encoding="utf-8")
    assert written == reference.reference(), "run scripts/write_library_reference.py"


def functions(kind):
    """Yield the public methods and properties of a class that this project has written."""
    for name in dir(kind):
        member = inspect.getattr_static(kind, name)
        function = getattr(member, "fget", None) or getattr(member, "__func__", member)
        if name[0] != "_" and inspect.isfunction(function) and "cluster" in function.__module__:
            yield function


def types_in(hint):
    if isinstance(hint, typing.TypeAliasType) and hint is not cluster.Json:  # it contains itself
        hint = hint.__value__
    yield typing.get_origin(hint) or hint
    if typing.get_origin(hint) is not typing.Literal:
        for inner in typing.get_args(hint):
            for each in inner if isinstance(inner, list) else [inner]:
                yield from types_in(each)


def test_all_types_are_public_and_none_is_any():
    hints = {kind.__name__: fields_of(kind) for kind in CLASSES if issubclass(kind, Fields)}
    for kind in CLASSES:
        parameters = {each.__name__: each for base in kind.__mro__ for each in base.__type_params__}
        for function in functions(kind):
            assert function.__doc__, function.__qualname__
            hints[function.__qualname__] = typing.get_type_hints(
                function, localns=vars(cluster.api.public) | parameters
            )
    wrong = {
        f"{place}.{name}: {kind}"
        for place, found in hints.items()
        for name, hint in found.items()
        for kind in types_in(hint)
        if kind is typing.Any
        or (
            inspect.isclass(kind)
            and re.match("cluster|fusion", kind.__module__)
            and kind not in CLASSES
        )
    }
    assert sorted(wrong) == []


def note_calls(kind, called, monkeypatch):
    """Add the code of each method of ``kind`` to ``called`` at its call; a tracer is far slower."""

    def noting(function):
        @wraps(function)
        def noted(*arguments, **options):
            called.add(function.__code__)
            return function(*arguments, **options)

        return noted

    offered = set(functions(kind))
    for name, member in [*vars(kind).items()]:
        if isinstance(member, property) and member.fget in offered:
            monkeypatch.setattr(kind, name, member.getter(noting(member.fget)))
        elif isinstance(member, classmethod | staticmethod) and member.__func__ in offered:
            monkeypatch.setattr(kind, name, type(member)(noting(member.__func__)))
        elif inspect.isfunction(member) and member in offered:
            monkeypatch.setattr(kind, name, noting(member))


def test_the_tours_use_every_method_and_repeat_their_digests(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    only_live = ("launch", "connect", "serve_commands", "serve_console")
    called = {getattr(Datacenter, name).__code__ for name in only_live}
    called.add(cluster.Program.wait_until_ready.__code__)  # tests/live/test_program_views.py

    def once(record):
        with Datacenter.simulate(FILE, seed=3) as dc, Datacenter.simulate(sites.FILE) as two:
            return whole.tour(dc, record), dc.digest, sites.tour(two), two.digest

    first = once(tmp_path / "first")
    with monkeypatch.context() as patched:
        for kind in {base for each in CLASSES for base in each.__mro__}:
            note_calls(kind, called, patched)
        assert once(tmp_path / "second") == first
    offered = {each for kind in CLASSES for each in functions(kind)}
    assert sorted(each.__qualname__ for each in offered if each.__code__ not in called) == []


#: Output of each example.
EXAMPLES = {
    "failover": r"db moved from cna-02 to cna-\d+ in 2\d s\n.* down for 2\d s\n0 entries",
    "second_failure": r"(seed \d: web-01 is running again after [\d.]+ s\n){3}",
    "autoscaler": r"CPU usage is 9\d% at \d+ s: added web-3 on cna-\d\n.*\n4 web servers",
    "rolling_update": r"(cna-0\d updated in \d+ s\n){8}\d+ migrations, 0 failovers",
}


@pytest.mark.parametrize("name", rest_at_night(EXAMPLES, usual=3))
def test_an_example_runs(name, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(ROOT / "examples" / "library" / f"{name}.py"))
    assert re.match(EXAMPLES[name], capsys.readouterr().out)


def read_all(part, seen):
    """Read each property of ``part``, and of all parts that these lead to."""
    if isinstance(part, Driven) and (key := (type(part), str(part))) not in seen:
        seen.add(key)
        for name in dir(type(part)):
            if name[0] != "_" and isinstance(getattr(type(part), name), property):
                with suppress(InvalidInput):  # the reservation of a volume that is not shared
                    read_all(getattr(part, name), seen)
        if isinstance(part, Handle):
            part.to_dict()
        for each in part if isinstance(part, Iterable) else ():
            read_all(each, seen)


def test_no_reading_leaves_a_trace():
    def digest(*, reads):
        with Datacenter.simulate(FILE) as dc:
            dc.vms["web-1"].snapshot("before", wait=False)
            dc.vms["web-2"].migrate(wait=False)
            dc.fault("host_crash", dc.vms["web-3"].host, duration="12s")
            for _ in range(25):
                dc.run(0.7)
                if reads:
                    read_all(dc, seen := set())
                    assert len(seen) > 30
            dc.net.top()
            return dc.digest

    assert digest(reads=True) == digest(reads=False)
