"""Files that a launch has read, and their comparison with the present ones at a resume."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from cluster.files.datacenter.loader import source_files
from cluster.files.saved_states.folder import digest_of
from cluster.files.saved_states.manifest import LaunchInputs, LaunchOptions
from cluster.runtime.policies.loading import references
from cluster.system.file_names import check_accessible
from fusion.errors import Refused
from fusion.spec import Datacenter


def inputs_of(source: str, datacenter: Datacenter, options: LaunchOptions) -> LaunchInputs:
    """Return the inputs of a launch of the file or the scenario ``source``."""
    return LaunchInputs(options, source_digests(source), digests_of(policy_files(datacenter)))


def source_digests(source: str) -> dict[str, str]:
    """Return the digests of the file ``source`` and then of its bases; scenarios have none."""
    if not Path(source).is_file():
        return {}
    return digests_of(Path(file.name) for file in source_files(source) if file.folder is not None)


def policy_files(datacenter: Datacenter) -> list[Path]:
    """Return the files of the policies of users. Traces are part of the datacenter itself."""
    named = (reference for cluster in datacenter.clusters for reference in references(cluster))
    return [*dict.fromkeys(Path(reference.rpartition(":")[0]) for reference in named)]


def digests_of(files: Iterable[Path]) -> dict[str, str]:
    """Return the digests of those of ``files`` that exist, by their absolute paths."""
    return {str(file.absolute()): digest_of(file) for file in files if file.is_file()}


def check_policies(datacenter: Datacenter) -> None:
    """Raise ``Refused`` if the file of a policy is missing."""
    for file in policy_files(datacenter):
        if not file.is_file():
            check_accessible(file)
            raise Refused(
                f"datacenter {datacenter.name} uses the policy {file}, which is missing; restore "
                "that file"
            )


def changes_since(inputs: LaunchInputs) -> Iterator[str]:
    """Yield a warning for each file that has changed since it was an input."""
    for files, effect in (
        (inputs.source, "the datacenter resumes as it was launched"),
        (inputs.policies, "the current version of the policy is used"),
    ):
        for path, digest in digests_of(map(Path, files)).items():
            if files.get(path, digest) != digest:
                yield f"{path} has changed; {effect}"
