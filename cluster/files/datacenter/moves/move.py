"""Move of the VMs of one datacenter file into another."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cached_property
from typing import NamedTuple

from cluster.files.datacenter.carried import CarriedData, Dropped
from cluster.files.datacenter.content import FileContent
from cluster.files.datacenter.designs.carrying import Target, carry
from cluster.files.datacenter.designs.data import data_by_volume, data_without_volumes
from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.keys import REPLACED, Part
from cluster.files.datacenter.designs.trees import Tree, entries
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.loader import CheckedFile, check_content
from cluster.files.datacenter.moves.after_file import FILE_NAME, TRACES_FOLDER, AfterFile
from cluster.files.datacenter.moves.joining import join_trees
from cluster.files.datacenter.moves.placement import put_disks, put_hosts, put_used
from cluster.files.datacenter.reading.sources import Source, is_path
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.files.datacenter.workload_trees import HeldTraces
from cluster.files.yaml_text import size
from fusion.base.free_names import free_names
from fusion.policy.balancing.packaged import PACKAGED
from fusion.spec import Datacenter, PlannedVm

_GONE = REPLACED["hosts"] | REPLACED["storage"] | REPLACED["clusters"] | Part.SITE | Part.FILE

_OF_VM = re.compile(r"vms\[(?P<row>[0-9]+)\][^ ]*: (?P<problem>[^;]*)")


class Moved(NamedTuple):
    """The ``datacenter`` after a move, its ``file``, and what was ``dropped`` on the way.

    If no file can describe it, ``why_no_file`` is the reason.
    """

    datacenter: Datacenter
    file: AfterFile | None
    dropped: list[Dropped]
    why_no_file: str = ""


class _Draft(NamedTuple):
    """Both files after the carry-over, before they are joined."""

    old: FlatFile
    new: FlatFile
    traces: HeldTraces
    dropped: DroppedList


class Move:
    """Move from ``estate``, which expands to ``present``, into ``there``.

    ``cluster_of`` has the new cluster of each old one that moves.
    """

    def __init__(
        self,
        estate: CheckedFile,
        present: Datacenter,
        there: CheckedFile,
        cluster_of: Mapping[str, str],
    ) -> None:
        self._estate, self._present, self._there = estate, present, there
        self._cluster_of = cluster_of
        self._staying: dict[str, str] = {}
        moving = []
        for vm in (each for each in present.vms if not each.spec.belongs_to_host):
            if vm.spec.cluster not in cluster_of:
                self._staying[vm.spec.name] = "their cluster isn't being moved"
            elif vm.created_s:
                self._staying[vm.spec.name] = "they are created later"
            else:
                moving.append(vm.spec.name)
        taken = {*there.vms.names, *(each.name for each in there.file.guest_clusters)}
        #: The new name of each VM that is to move.
        self.name_of = free_names(moving, taken)

    @cached_property
    def with_all_vms(self) -> Datacenter:
        """The new datacenter with all VMs that are to move, as yet without hosts or datastores."""
        draft = self._draft({}, {})
        for volume in entries(draft.old.finished(), "vms.volumes"):
            volume.pop("datastore", None)
        checked = check_content(self._content(draft, None), only_plans=True)
        return expand(checked.file, checked.hosts, checked.vms)

    def dropped(self, left_out: Mapping[str, str]) -> list[Dropped]:
        """Return what is dropped if the VMs ``left_out`` stay behind, each for its reason."""
        draft = self._draft(left_out, {})
        self._content(draft, None)
        return list(draft.dropped)

    def finish(self, planned: Datacenter, left_out: Mapping[str, str]) -> Moved:
        """Return the result, given the hosts and datastores that VMs have in ``planned``."""
        placed = {vm.spec.name: vm for vm in planned.vms}
        try:
            return self._checked(placed, left_out)
        except _Unfit as unfit:
            # A study needs no host for a VM that is off, but a file does.
            return self._checked(placed, {**left_out, **unfit.vms}, is_last_try=True)

    def _checked(
        self,
        placed: Mapping[str, PlannedVm],
        left_out: Mapping[str, str],
        *,
        is_last_try: bool = False,
    ) -> Moved:
        without_room = (vm for vm in self._there.vms.names if vm not in placed)
        draft = self._draft(
            left_out,
            dict.fromkeys(without_room, "there is no room for them there even before the move"),
        )
        arrivals = {old: placed[new] for old, new in self.name_of.items() if old not in left_out}
        put_hosts(draft.new, placed)
        put_disks(draft.old, arrivals, has_switch=self.with_all_vms.network is not None)
        put_hosts(draft.old, arrivals)
        self._put_shared_volumes(draft.old, placed)
        content = self._content(draft, self._data(draft.old))
        try:
            checked = check_content(content)
            datacenter = checked.expand()
        except DatacenterFileError as error:
            if not is_last_try and (unfit := _stopped_vms_in(error, draft)):
                raise _Unfit(unfit) from None
            return Moved(self._unchecked(content), None, list(draft.dropped), error.mistakes[0])
        if self._there.file.has_programs:
            why = "its programs are left out, because they may contain secrets"
            return Moved(datacenter, None, list(draft.dropped), why)
        tree = draft.new.tree
        put_used(tree, checked.file.storage)
        return Moved(datacenter, AfterFile(tree, draft.traces), list(draft.dropped))

    def _unchecked(self, content: FileContent) -> Datacenter:
        content.data = None
        checked = check_content(content, only_plans=True)
        return expand(checked.file, checked.hosts, checked.vms)

    def _draft(self, left_out: Mapping[str, str], without_room: Mapping[str, str]) -> _Draft:
        """Carry the estate over, without its VMs ``left_out`` and those there ``without_room``."""
        traces, dropped = HeldTraces(TRACES_FOLDER), DroppedList()
        old = FlatFile(self._estate, traces, stand_alone=True)
        new = FlatFile(self._there, traces, stand_alone=True)
        file, clusters = new.file, entries(new.tree, "clusters")
        staying = {**self._staying, **left_out}
        # The services and clients there keep their VMs, but their rules apply to later VMs too.
        unchanged = Target(
            gone=Part.NOTHING,
            platform=file.platform,
            hosts=[],
            clusters=[],
            cluster_of={each.name: each.name for each in file.clusters},
            left_out=without_room,
            strangers=[new for old, new in self.name_of.items() if old not in staying],
        )
        carry(new, unchanged, dropped)
        residents: dict[str, list[str]] = {}
        for entry in new.vms:
            residents.setdefault(entry.plan.cluster, []).extend(entry.names)
        target = Target(
            gone=_GONE | (Part.SWITCH if file.has_switch else Part.NOTHING),
            platform=file.platform,
            hosts=entries(new.tree, "hosts"),
            clusters=clusters,
            cluster_of=self._cluster_of,
            turning_on_ha=[each["name"] for each in clusters if each.get("ha") is True],
            has_shared_datastore=bool(file.storage.arrays or file.storage.pools),
            renamed={old: new for old, new in self.name_of.items() if old != new},
            left_out=staying,
            residents=residents,
            strangers=[name for names in residents.values() for name in names],
        )
        carry(old, target, dropped)
        for volume in entries(old.tree, "guest_clusters.volume"):
            volume.pop("datastore", None)
        if unowned := data_without_volumes(self._present):
            dropped.add(
                "storage.used",
                unowned,
                "data moves with its volumes, and these datastores don't have any",
            )
        return _Draft(old, new, traces, dropped)

    def _put_shared_volumes(self, old: FlatFile, placed: Mapping[str, PlannedVm]) -> None:
        """Put the volume of each guest cluster beside that of a member, if hosts share that."""
        for cluster in entries(old.tree, "guest_clusters"):
            members = next(
                it.vms for it in self._present.guest_clusters if it.name == cluster["name"]
            )
            there = (placed.get(self.name_of.get(member, "")) for member in members)
            shared = (it for vm in there if vm for it in vm.spec.volumes if not it.host)
            if beside := next(shared, None):
                volume = cluster.setdefault("volume", {"size": size(DEFAULT_VOLUME_BYTES)})
                volume["datastore"] = beside.datastore

    def _data(self, old: FlatFile) -> CarriedData:
        own = self._there.content.data or CarriedData({}, {})
        moved = {name: self.name_of[name] for entry in old.vms for name in entry.names}
        found = data_by_volume(self._present, old.datastores).items()
        arriving = {(moved[vm], row): size_bytes for (vm, row), size_bytes in found if vm in moved}
        return own._replace(of_volumes={**own.of_volumes, **arriving})

    def _content(self, draft: _Draft, data: CarriedData | None) -> FileContent:
        """Join both files in the tree of the new one, and return that."""
        tree = draft.new.finished()
        vms = [name for flat in (draft.new, draft.old) for it in flat.vms for name in it.names]
        join_trees(tree, draft.old.finished(), vms, draft.dropped)
        tree |= {"datacenter": self._there.file.datacenter, "platform": self._there.file.platform}
        _put_full_paths(tree, self._there)
        for key in ("alarms", "client_environment"):
            if tree.pop(key, None):
                draft.dropped.add(key, [], "it may contain secrets, so reports leave it out")
        content = FileContent(Source(FILE_NAME, "", None), keys=tree)
        content.traces.update(draft.traces)
        content.data = data
        return content


class _Unfit(Exception):
    """These ``vms`` are off, and could never run there, each for its reason."""

    def __init__(self, vms: Mapping[str, str]) -> None:
        super().__init__()
        self.vms = vms


def _stopped_vms_in(error: DatacenterFileError, draft: _Draft) -> dict[str, str]:
    """Return the arriving VMs that are off and have a mistake, each with that as the reason."""
    found: dict[str, str] = {}
    for mistake in filter(None, map(_OF_VM.match, error.mistakes)):
        row = int(mistake["row"]) - len(draft.new.vms)
        if row >= 0 and not draft.old.vms[row].plan.group.start:
            why = f"they are powered off and wouldn't be able to start there: {mistake['problem']}"
            found |= dict.fromkeys(draft.old.vms[row].names, why)
    return found


def _put_full_paths(tree: Tree, there: CheckedFile) -> None:
    """Make the paths in ``tree`` independent of the folder of its file."""
    for entry, cluster in zip(entries(tree, "clusters"), there.file.clusters, strict=True):
        if cluster.policy:
            entry["policy"] = cluster.policy
        for balancing in entries(entry, "drs"):
            balancing |= {key: getattr(cluster.drs, key) for key in PACKAGED if key in balancing}
    folder = there.content.folder_at("second_site.file")
    for site in entries(tree, "second_site"):
        if site.get("file") and is_path(site["file"], folder):
            site["file"] = str((folder / site["file"]).absolute())
