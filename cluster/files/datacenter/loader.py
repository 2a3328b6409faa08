"""Loader of datacenter files and packaged scenarios."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from importlib import resources
from pathlib import Path
from typing import Any

from cluster.files.datacenter.checks import checks
from cluster.files.datacenter.checks.fault_tolerance_checks import unprotected
from cluster.files.datacenter.checks.platform_checks import (
    fragile_quorums,
    idle_delays,
    paired_manager,
)
from cluster.files.datacenter.checks.pool_checks import check_served_at_launch
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import (
    HostPlan,
    Mistakes,
    host_plans,
    vm_plans,
)
from cluster.files.datacenter.expansion.platform_expansion import with_platform, written_keys
from cluster.files.datacenter.expansion.pool_expansion import with_disk_hosts
from cluster.files.datacenter.expansion.traces import TraceFinder
from cluster.files.datacenter.expansion.unknown_expansion import unmatched_unknowns
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.lines import WrittenFile
from cluster.files.datacenter.reading.similar_files import SUFFIXES, hint_for_missing, with_ending
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.reading.totals import excesses
from cluster.files.datacenter.resolved import is_resolved, read_resolved
from cluster.files.datacenter.schema.mistakes import (
    DatacenterFileError,
    did_you_mean,
    sentences,
)
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.system import shell
from cluster.system.file_names import has_separator
from fusion.errors import InvalidInput
from fusion.hosts.chassis import with_separable_hosts
from fusion.spec import Datacenter

#: Enough for a hundred thousand hosts, each with an entry of its own. Larger files would take very
#: long to check.
MAX_FILE_BYTES = 16 << 20

#: Source of a datacenter that has no file: all its keys are those that ``load`` gets as replaced.
NO_FILE = "<dictionary>"

#: Beginnings of workbooks, in the present form and in that before 2007.
_WORKBOOKS = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"


def scenarios() -> list[str]:
    """Return the names of the packaged scenarios, sorted."""
    folder = resources.files("cluster.files.scenarios")
    names = [Path(entry.name) for entry in folder.iterdir()]
    return sorted(name.stem for name in names if name.suffix == ".yaml")


def load(
    source: str,
    *,
    speed: float | None = None,
    datasets: Path | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
) -> Datacenter:
    """Return the datacenter of a file, or of a packaged scenario.

    ``source`` is the name of a scenario, or a path: it names an existing file, contains a slash or
    ends in .yaml. ``speed`` replaces the speed of the file, ``policy`` (``path.py:Name``) the
    policies of all clusters, and ``replaced`` the values of its keys, in the form of the file.
    Trace files are searched for beside the file, in ``datasets`` and in the current folder. Raises
    ``DatacenterFileError`` with all mistakes found.
    """
    return load_checked(source, speed=speed, datasets=datasets, policy=policy, replaced=replaced)[0]


def load_checked(
    source: str,
    *,
    speed: float | None = None,
    datasets: Path | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
    inherited: Mapping[str, Any] | None = None,
) -> tuple[Datacenter, CheckedFile | None]:
    """Return the datacenter as ``load`` does, and its file unless that is in resolved form.

    ``inherited`` has values for keys that the file leaves out.
    """
    text, _ = _read(source)
    if is_resolved(text):
        found = read_resolved(text, source, speed=speed, policy=policy, replaced=replaced or {})
        return found, None
    checked = check_file(
        source,
        speed=speed,
        datasets=datasets,
        policy=policy,
        replaced=replaced,
        inherited=inherited,
    )
    datacenter = checked.expand()
    if checked.file.second_site is not None:
        from cluster.files.datacenter.sites import with_second_site

        def load_site(site: str) -> Datacenter:
            """The site has the first one's platform, unless its file names one that may stay."""
            read = partial(load_checked, site, speed=speed, datasets=datasets, policy=policy)
            platform = {"platform": checked.file.platform}
            if "platform" in (replaced or ()):
                return read(replaced=platform)[0]
            return read(inherited=platform)[0]

        with checked.written.adding_lines():
            datacenter = with_second_site(
                datacenter,
                checked.file.second_site,
                checked.file.site_groups,
                Path(source).parent,
                load_site,
            )
    return datacenter, checked


def source_text(source: str) -> str:
    """Return the text of a file or of a packaged scenario. Raises ``DatacenterFileError``."""
    return _read(source)[0]


def has_groups(source: str) -> bool:
    """Return whether ``source`` is for ``check_file``, unlike a file with a resolved datacenter."""
    return not is_resolved(_read(source)[0])


@dataclass(frozen=True, slots=True)
class CheckedFile:
    """Datacenter file without mistakes, whose groups are not expanded yet."""

    file: DatacenterFile
    hosts: Sequence[HostPlan]
    vms: VmPlans
    folder: Path
    written: WrittenFile
    #: The file without the defaults of its platform.
    own: DatacenterFile

    def expand(self) -> Datacenter:
        """Return the datacenter. Raises ``DatacenterFileError`` if its VMs leave too little room
        for failovers.
        """
        from cluster.files.datacenter.checks.availability_checks import (
            check_admission,
            check_own_vms,
        )

        datacenter, mistakes = expand(self.file, self.hosts, self.vms), Mistakes()
        check_own_vms(datacenter, mistakes)
        check_admission(datacenter, mistakes)
        check_served_at_launch(datacenter, mistakes)
        if mistakes.sentences:
            with self.written.adding_lines():
                raise DatacenterFileError(mistakes.sentences)
        if self.file.has_programs:
            from cluster.files.datacenter.expansion.program_expansion import programs, with_programs

            found = programs(self.file.probes, self.vms, self.folder)
            found = replace(found, environment=tuple(self.file.client_environment.items()))
            datacenter = with_programs(datacenter, found)
        datacenter = with_separable_hosts(datacenter)
        notes = *datacenter.notes, *unprotected(datacenter), *idle_delays(self.own)
        notes += tuple(unmatched_unknowns(self.file, self.vms))
        return replace(
            datacenter,
            notes=(*notes, *fragile_quorums(datacenter), *paired_manager(datacenter)),
            written_keys=written_keys(self.own, self.hosts, self.vms),
        )


def check_file(
    source: str,
    *,
    speed: float | None = None,
    datasets: Path | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
    inherited: Mapping[str, Any] | None = None,
) -> CheckedFile:
    """Return the file that ``load`` would expand, with the same arguments and mistakes."""
    text, folder = _read(source)
    if is_resolved(text):
        raise DatacenterFileError(
            [f"{source} is the state of a datacenter; this needs the file that describes it"]
        )
    fixed = (*(replaced or ()), *(() if speed is None else ("speed",)))
    # Users cannot edit a packaged scenario, so its lines would not help them.
    written = WrittenFile(source, "" if folder is None else text, fixed)
    places = [place.absolute() for place in (folder, datasets, Path()) if place is not None]
    tree, found = document.parse(text, source)
    with written.adding_lines():
        own = _validate(tree, list(found), source, replaced or {}, inherited or {})
        file = with_platform(own)
        if speed is not None:
            file = file.changed(speed=speed)
        mistakes = Mistakes()
        hosts = host_plans(file, mistakes)
        file = with_disk_hosts(file, hosts, mistakes)
        if not all(each.hosts for each in file.storage.pools + file.storage.local):
            raise DatacenterFileError(mistakes.sentences)  # the checks need their datastores
        vms = VmPlans(vm_plans(file, hosts, TraceFinder(places), mistakes))
        vms = _checked(file, hosts, vms, mistakes)
        if policy is not None or any({"policy", "drs"} & each.given for each in file.clusters):
            from cluster.files.datacenter.policies import with_policies

            file = with_policies(file, folder or Path(), policy, mistakes)
        if mistakes.sentences:
            raise DatacenterFileError(mistakes.sentences)
    if folder is None and source != NO_FILE:
        folder = Path(str(resources.files("cluster.files.scenarios")))
    return CheckedFile(file, hosts, vms, folder or Path(), written, own)


def _checked(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, mistakes: Mistakes
) -> VmPlans:
    """Check the entries of a file; return its groups of VMs with the hosts of local volumes."""
    if any(plan.group.belongs_to_host for plan in vms):
        from cluster.files.datacenter.host_vms import with_own_hosts

        vms = VmPlans(
            with_own_hosts(file, hosts, plan, mistakes) if plan.group.belongs_to_host else plan
            for plan in vms
        )
    if not file.storage.local:
        checks.check(file, hosts, vms, mistakes)
        return vms
    from cluster.files.datacenter.disk_hosts import with_chosen_hosts, with_given_hosts

    vms = VmPlans(with_given_hosts(file, plan) for plan in vms)
    checks.check(file, hosts, vms, mistakes)
    return vms if mistakes.sentences else with_chosen_hosts(file, hosts, vms, mistakes)


def _validate(
    tree: object,
    mistakes: list[str],
    source: str,
    replaced: Mapping[str, Any],
    inherited: Mapping[str, Any],
) -> DatacenterFile:
    written: dict[str, str] = {}
    if isinstance(tree, dict) and "question" in tree:
        raise DatacenterFileError(
            [f"{source} is an experiment; run it with 'fusion chaos run {source}'"]
        )
    if isinstance(tree, dict):
        own, given = {**inherited, **tree}, {**replaced}
        written = _with_first_names(own) | _with_first_names(given)
        tree = {"datacenter": Path(source).stem, **own, **given}
        if too_large := excesses(tree):
            raise DatacenterFileError(too_large)
    try:
        file = DatacenterFile.read(tree)
    except Unreadable as error:
        for sentence in sentences(error.flaws, tree, top=DatacenterFile):
            key = sentence.partition(":")[0]
            mistakes.append(sentence.replace(key, written.get(key, key)))
    if mistakes:
        raise DatacenterFileError(mistakes)
    return file


#: Later names of keys, which mean the same.
LATER_NAMES = {"hosts_per_process": "hosts_per_actor"}


def _with_first_names(tree: dict[Any, Any]) -> dict[str, str]:
    """Give keys of the file their first names; return the later ones by these."""
    written = {}
    for later, first in LATER_NAMES.items():
        if later in tree and first in tree:
            raise DatacenterFileError([f"{later}: {first} is the same key; write only one of them"])
        if later in tree:
            tree[first] = tree.pop(later)
            written[first] = later
    return written


def is_path(source: str) -> bool:
    """Return whether ``source`` is meant as a file, and not as the name of a scenario."""
    return Path(source).is_file() or has_separator(source) or Path(source).suffix in SUFFIXES


def _read(source: str) -> tuple[str, Path | None]:
    """Return the text of ``source`` and its folder, if it has one."""
    if source == NO_FILE:
        return "datacenter: datacenter", None
    path = Path(source)
    try:
        if is_path(source):
            return read_text(path, MAX_FILE_BYTES), path.parent
    except InvalidInput as error:
        raise DatacenterFileError([f"{source} {_remedy(path, error)}"]) from None
    except OSError as error:
        hint = hint_for_missing(source, scenarios(), error)
        raise DatacenterFileError([f"{source} cannot be read: {error.strerror}{hint}"]) from error
    return _scenario(source), None


def _remedy(path: Path, mistake: InvalidInput) -> str:
    """Return the rest of a sentence on a file that is no text, such as an export of an estate."""
    with path.open("rb") as file:
        if not file.read(4).startswith(_WORKBOOKS):
            return str(mistake)
    command = shell.join(["fusion", "import", str(path), path.with_suffix(".yaml").name])
    return f"is a workbook; make a datacenter file of it first: {command}"


def _scenario(name: str) -> str:
    if name not in scenarios():
        file = with_ending(name)
        hint = f"did you mean {file}?" if file else did_you_mean(name, scenarios(), "there is")
        raise DatacenterFileError(
            [f"{name!r} is neither a file nor a packaged scenario; {hint} (a file ends in .yaml)"]
        )
    return (resources.files("cluster.files.scenarios") / f"{name}.yaml").read_text(encoding="utf-8")
