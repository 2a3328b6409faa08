"""Loader of datacenter files and packaged scenarios."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.files.datacenter.checks import checks
from cluster.files.datacenter.checks.boot_checks import boot_warnings
from cluster.files.datacenter.checks.fault_tolerance_checks import unprotected
from cluster.files.datacenter.checks.platform_checks import (
    fragile_quorums,
    idle_delays,
    paired_manager,
)
from cluster.files.datacenter.checks.pool_checks import check_controllers, check_served_at_launch
from cluster.files.datacenter.content import FileContent, files_of
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import (
    HostPlan,
    Mistakes,
    VmPlan,
    host_plans,
    vm_plans,
)
from cluster.files.datacenter.expansion.platform_expansion import with_platform, written_keys
from cluster.files.datacenter.expansion.pool_expansion import with_disk_hosts
from cluster.files.datacenter.expansion.unknown_expansion import unmatched_unknowns
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.full_host_names import with_full_host_names
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.reading.sources import (
    MAX_FILE_BYTES,
    NO_FILE,
    Source,
    is_path,
    name_of_file,
    read_source,
    scenarios,
)
from cluster.files.datacenter.reading.totals import excesses
from cluster.files.datacenter.resolved import is_resolved, read_resolved
from cluster.files.datacenter.schema.mistakes import (
    DatacenterFileError,
    sentences,
)
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from fusion.base.reasons import is_lack_of_room
from fusion.hosts.chassis import with_separable_hosts
from fusion.spec import Datacenter

if TYPE_CHECKING:
    from cluster.files.datacenter.carried import CarriedData

__all__ = [
    "MAX_FILE_BYTES",
    "NO_FILE",
    "CheckedFile",
    "check_content",
    "check_file",
    "has_groups",
    "is_path",
    "load",
    "load_checked",
    "load_overfull",
    "scenarios",
    "source_files",
]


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
    Trace files are searched for beside the file that names them, in ``datasets`` and in the
    current folder. Raises ``DatacenterFileError`` with all mistakes found.
    """
    return load_checked(source, speed=speed, datasets=datasets, policy=policy, replaced=replaced)[0]


def load_checked(
    source: str,
    *,
    speed: float | None = None,
    datasets: Path | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
    keys: Mapping[str, Any] | None = None,
) -> tuple[Datacenter, CheckedFile | None]:
    """Return the datacenter as ``load`` does, and its file unless that is in resolved form.

    ``keys`` take the place of all that the file has.
    """
    read = partial(_load_site, speed=speed, datasets=datasets, policy=policy)
    datacenter, checked = read(source, replaced=replaced or {}, keys=keys)
    if checked is None or checked.file.second_site is None:
        return datacenter, checked
    from cluster.files.datacenter.sites import with_second_site

    platform = {"platform": checked.file.platform}

    def load_second(site: str) -> tuple[Datacenter, bool]:
        """The site has the first one's platform, unless its file names one that may stay."""
        is_fixed = "platform" in (replaced or ())
        second, its = read(site, replaced=platform if is_fixed else {}, inherited=platform)
        further_site = second.second_site if its is None else its.file.second_site
        return second, further_site is not None

    with checked.content.origins.adding_lines():
        datacenter = with_second_site(
            datacenter,
            checked.file.second_site,
            checked.file.site_groups,
            checked.content.folder_at("second_site.file"),
            load_second,
        )
    return datacenter, checked


def load_overfull(
    source: str, *, datasets: Path | None, replaced: Mapping[str, Any]
) -> tuple[Datacenter, Sequence[str]]:
    """Return what ``load`` does, even if the VMs don't fit, and a sentence on each shortfall.

    A datacenter with shortfalls can be studied, but not launched.
    """
    try:
        return load(source, datasets=datasets, replaced=replaced), ()
    except DatacenterFileError as error:
        if not all(map(is_lack_of_room, error.mistakes)):
            raise
        content = FileContent(read_source(source), datasets=datasets, replaced=replaced)
        content.shortfalls = shortfalls = list[str]()
        datacenter = check_content(content, replaced=replaced).expand()
        if not shortfalls:  # they are in its second site
            raise
        return datacenter, list(dict.fromkeys(shortfalls))


def _load_site(
    source: str,
    *,
    speed: float | None,
    datasets: Path | None,
    policy: str | None,
    replaced: Mapping[str, Any],
    inherited: Mapping[str, Any] | None = None,
    keys: Mapping[str, Any] | None = None,
) -> tuple[Datacenter, CheckedFile | None]:
    """Return what ``load_checked`` does, without the second site that the file may name."""
    text = read_source(source).text
    if is_resolved(text):
        return read_resolved(text, source, speed=speed, policy=policy, replaced=replaced), None
    checked = check_file(
        source,
        speed=speed,
        datasets=datasets,
        policy=policy,
        replaced=replaced,
        inherited=inherited,
        keys=keys,
    )
    return checked.expand(), checked


def source_files(source: str) -> list[Source]:
    """Return the file or scenario ``source``, then its bases. Raises ``DatacenterFileError``."""
    top = read_source(source)
    return [top] if is_resolved(top.text) else files_of(top)


def has_groups(source: str) -> bool:
    """Return whether ``source`` is for ``check_file``, unlike a file with a resolved datacenter."""
    return not is_resolved(read_source(source).text)


@dataclass(frozen=True, slots=True)
class CheckedFile:
    """Datacenter file without mistakes, whose groups are not expanded yet."""

    file: DatacenterFile
    hosts: Sequence[HostPlan]
    vms: VmPlans
    content: FileContent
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

        datacenter, mistakes = (
            expand(self.file, self.hosts, self.vms),
            Mistakes(self.content.shortfalls),
        )
        check_own_vms(datacenter, mistakes)
        check_admission(datacenter, mistakes)
        check_controllers(self.file, datacenter, mistakes)
        check_served_at_launch(datacenter, mistakes)
        if mistakes.sentences:
            with self.content.origins.adding_lines():
                raise DatacenterFileError(mistakes.sentences)
        if self.file.has_programs:
            from cluster.files.datacenter.expansion.program_expansion import programs, with_programs

            found = programs(self.file, self.vms, self.content.origins)
            datacenter = with_programs(datacenter, found)
        datacenter = with_separable_hosts(datacenter)
        idle = map(self.content.origins.with_own_place, idle_delays(self.own))
        notes = *datacenter.notes, *unprotected(datacenter), *idle
        notes += tuple(unmatched_unknowns(self.file, self.hosts, self.vms))
        notes += (*boot_warnings(datacenter), *self.design_warnings(datacenter))
        return replace(
            datacenter,
            notes=(*notes, *fragile_quorums(datacenter), *paired_manager(datacenter)),
            written_keys=written_keys(self.own, self.hosts, self.vms),
        )

    def design_warnings(self, expanded: Datacenter | None = None) -> list[str]:
        """Return what is wrong with a design, such as too little memory; nothing for others."""
        if not self.content.has_design:
            return []
        from cluster.files.datacenter.designs.warnings import warnings

        return warnings(expanded or expand(self.file, self.hosts, self.vms))


def check_file(
    source: str,
    *,
    speed: float | None = None,
    datasets: Path | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
    inherited: Mapping[str, Any] | None = None,
    keys: Mapping[str, Any] | None = None,
) -> CheckedFile:
    """Return the file that ``load_checked`` would expand, with the same arguments and mistakes.

    ``inherited`` has values for keys that the file leaves out.
    """
    top = read_source(source)
    if is_resolved(top.text):
        raise DatacenterFileError(
            [f"{source} is a datacenter's state; specify the datacenter file instead"]
        )
    replaced = replaced or {}
    if source == NO_FILE and keys is None:
        keys, replaced = replaced, {}
    content = FileContent(top, datasets=datasets, replaced=replaced, keys=keys)
    if speed is not None:
        content.origins.fixed.add("speed")
    return check_content(
        content, speed=speed, policy=policy, replaced=replaced, inherited=inherited
    )


def check_content(
    content: FileContent,
    *,
    speed: float | None = None,
    policy: str | None = None,
    replaced: Mapping[str, Any] | None = None,
    inherited: Mapping[str, Any] | None = None,
    only_plans: bool = False,
) -> CheckedFile:
    """Return the file that has ``content``, as ``check_file`` does.

    With ``only_plans``, entries aren't compared with each other, so VMs may lack room or hosts.
    """
    replaced = replaced or {}
    if content.has_design:
        from cluster.files.datacenter.designs.design import merge_design  # few files are designs

        merge_design(content, replaced, partial(check_content, inherited=inherited))
    with content.origins.adding_lines(with_changes=False):
        own = _validate(content, replaced, inherited or {})
    with content.origins.adding_lines():
        file = with_platform(own)
        if speed is not None:
            file = file.changed(speed=speed)
        mistakes = Mistakes(content.shortfalls)
        hosts = host_plans(file, mistakes, content.parts)
        file = with_full_host_names(file, hosts, mistakes)
        file = with_disk_hosts(file, hosts, mistakes)
        if not all(each.hosts for each in file.storage.pools + file.storage.local):
            raise DatacenterFileError(mistakes.sentences)  # the checks need their datastores
        plans = vm_plans(file, hosts, content.finder_at, mistakes, content.parts)
        vms = VmPlans(_with_load_place(plan, content.origins) for plan in plans)
        vms = _with_own_hosts(file, hosts, vms, mistakes)
        if not only_plans:
            vms = _checked(file, hosts, vms, content.data, mistakes)
        if content.data is not None and not mistakes.sentences:
            from cluster.files.datacenter.designs.data import with_data

            if content.has_new_hosts:
                from cluster.files.datacenter.designs.first_hosts import with_first_hosts

                vms = with_first_hosts(file, hosts, vms, content.data)
            file = with_data(file, hosts, vms, content.data, mistakes)
        if policy is not None or any({"policy", "drs"} & each.given for each in file.clusters):
            from cluster.files.datacenter.policies import with_policies

            file = with_policies(file, content.folder_at, policy, mistakes)
        if mistakes.sentences:
            raise DatacenterFileError(mistakes.sentences)
    return CheckedFile(file, hosts, vms, content, own)


def _with_load_place(plan: VmPlan, origins: Origins) -> VmPlan:
    if not plan.notes:
        return plan
    return replace(plan, load_place=origins.described(f"{plan.place}.workload"))


def _with_own_hosts(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, mistakes: Mistakes
) -> VmPlans:
    if not any(plan.group.belongs_to_host for plan in vms):
        return vms
    from cluster.files.datacenter.host_vms import with_own_hosts

    return VmPlans(
        with_own_hosts(file, hosts, plan, mistakes) if plan.group.belongs_to_host else plan
        for plan in vms
    )


def _checked(
    file: DatacenterFile,
    hosts: Sequence[HostPlan],
    vms: VmPlans,
    data: CarriedData | None,
    mistakes: Mistakes,
) -> VmPlans:
    """Check the entries of a file; return its groups of VMs with the hosts of local volumes."""
    if not file.storage.local:
        checks.check(file, hosts, vms, mistakes)
        return vms
    from cluster.files.datacenter.disk_hosts import with_chosen_hosts, with_given_hosts

    vms = VmPlans(with_given_hosts(file, plan) for plan in vms)
    checks.check(file, hosts, vms, mistakes)
    if data is not None and not mistakes.sentences:
        from cluster.files.datacenter.designs.data import check_local_room

        check_local_room(file, hosts, vms, data, mistakes)
    data_bytes = {} if data is None else data.of_volumes
    return vms if mistakes.sentences else with_chosen_hosts(file, hosts, vms, data_bytes, mistakes)


def _validate(
    content: FileContent, replaced: Mapping[str, Any], inherited: Mapping[str, Any]
) -> DatacenterFile:
    tree = content.tree
    source = content.origins.top.name
    mistakes = list(content.mistakes)
    written: dict[str, str] = {}
    if isinstance(tree, dict) and "question" in tree:
        raise DatacenterFileError(
            [f"{source} is an experiment; run it with 'fusion chaos run {source}'"]
        )
    if isinstance(tree, dict):
        own, given = {**inherited, **tree}, {**replaced}
        written = _with_first_names(own) | _with_first_names(given)
        name = "datacenter" if source == NO_FILE else name_of_file(source, "datacenter")
        tree = {"datacenter": name, **own, **given}
        if "base" in tree:
            raise DatacenterFileError([f"base: this key can only be set in {source}"])
        if "replaces" in tree:
            raise DatacenterFileError([f"replaces: this key can only be set in {source}"])
        if too_large := excesses(tree):
            raise DatacenterFileError(too_large)
    try:
        file = DatacenterFile.read(tree)
    except Unreadable as error:
        for sentence in sentences(content.origins.distinct(error.flaws), tree, top=DatacenterFile):
            key = sentence.partition(":")[0]
            mistakes.append(sentence.replace(key, written.get(key, key)))
    if mistakes:
        raise DatacenterFileError(mistakes)
    return file


def _with_first_names(tree: dict[Any, Any]) -> dict[str, str]:
    """Give keys of the file their first names; return the later ones by these."""
    written = {}
    for later, first in LATER_NAMES.items():
        if later in tree and first in tree:
            raise DatacenterFileError(
                [f"{later}: {first} is another name for the same key; use only one of them"]
            )
        if later in tree:
            tree[first] = tree.pop(later)
            written[first] = later
    return written
