"""Policies of users in a datacenter file, which are beside it or in the current folder."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.balancing_schema import Balancing
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.runtime.policies.loading import is_reference, resolve
from fusion.errors import InvalidInput
from fusion.policy.balancing.packaged import PACKAGED

#: Returns the folder of the file that has the value at a place.
FolderAt = Callable[[str], Path]


def with_policies(
    file: DatacenterFile, folder_at: FolderAt, policy: str | None, mistakes: Mistakes
) -> DatacenterFile:
    """Return ``file`` with resolved paths of policies; ``policy`` replaces those for placement."""
    clusters = []
    for index, cluster in enumerate(file.clusters):
        reference = cluster.policy
        try:
            if policy is not None:
                reference = resolve(policy, [Path.cwd()])
            elif reference is not None:
                folder = folder_at(f"clusters[{index}].policy")
                reference = resolve(reference, [folder.absolute(), Path.cwd()])
        except InvalidInput as error:
            if policy is not None:
                raise InvalidInput(f"--policy: {error}") from None
            mistakes.add(f"clusters[{index}].policy", str(error))
        place = f"clusters[{index}].drs"
        balancing = _with_planner_policies(cluster.drs, folder_at(place), place, mistakes)
        clusters.append(cluster.changed(policy=reference, drs=balancing))
    return file.changed(clusters=clusters)


def _with_planner_policies(
    balancing: Balancing, folder: Path, place: str, mistakes: Mistakes
) -> Balancing:
    """Return ``balancing`` with resolved paths of custom policies."""
    resolved = {}
    for setting, packaged in PACKAGED.items():
        written = getattr(balancing, setting)
        if written in packaged:
            continue
        if not is_reference(written):
            hint = did_you_mean(written, packaged, "available")
            mistakes.add(f"{place}.{setting}", f"unknown policy {written!r}; {hint}")
            continue
        try:
            resolved[setting] = resolve(written, [folder.absolute(), Path.cwd()])
        except InvalidInput as error:
            mistakes.add(f"{place}.{setting}", str(error))
    return balancing.changed(**resolved)
