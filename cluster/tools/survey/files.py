"""Files of a survey: its result as JSON, and an experiment that repeats each weak spot."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import yaml

from cluster.files.datacenter.loader import has_groups
from cluster.files.output_files import write_output
from cluster.system.file_names import written_from
from cluster.tools.chaos.file.writing import fault_entry, service_entry
from cluster.tools.survey.result import loses_anything
from cluster.tools.survey.simulation.trials import SETTLE_S
from cluster.tools.survey.survey import Finding
from fusion.availability.services.clients import EVERY_S
from fusion.settings.services import Dependencies, ServiceSpec, vms_of
from fusion.spec import SERVICE_PORT, Datacenter


@dataclass(frozen=True)
class Origin:
    """Datacenter of a survey, and where it came from.

    ``named``: its file names the services; otherwise the survey derived them. ``datasets`` is the
    folder with its traces, if they are not beside the file. ``platform`` has replaced its own.
    """

    source: str
    datacenter: Datacenter
    named: bool = True
    datasets: Path | None = None
    platform: str | None = None

    @cached_property
    def lacks_services(self) -> bool:
        """Whether it is a state without services, to which an experiment can't add any."""
        return not self.named and not has_groups(self.source)

    def tree(self, folder: Path, harmed: Collection[str]) -> dict[str, Any]:
        """Return the keys that give an experiment in ``folder`` the same datacenter.

        Paths are relative, so that both can be passed on together. Derived services are declared
        only if they are ``harmed``; none of them needs another. Those of the file are not copied,
        so that the experiment also tests a remedy that changes them.
        """
        is_file = Path(self.source).is_file()
        place = {"datacenter": _relative(Path(self.source), folder)} if is_file else {}
        tree: dict[str, Any] = place or {"scenario": self.source}
        if self.datasets is not None:
            tree["datasets"] = _relative(self.datasets, folder)
        if self.platform is not None:
            tree["platform"] = self.platform
        if self.lacks_services:
            return {**tree, "seed": self.datacenter.seed}
        services = [it for it in self.datacenter.services if self.named or it.name in harmed]
        if not self.named:
            tree["services"] = [service_entry(service) for service in services]
        return {**tree, "clients": self._clients(services), "seed": self.datacenter.seed}

    def _clients(self, services: Sequence[ServiceSpec]) -> list[dict[str, Any]]:
        """Return clients of the VMs that answer on a port of their own; services add the others."""
        served = set(vms_of(services))
        vms: dict[int, dict[str, None]] = {}
        for client in self.datacenter.clients:
            if client.vm in served and client.port != SERVICE_PORT:
                vms.setdefault(client.port, {})[client.vm] = None
        wait = f"{1000 * EVERY_S:g}ms"
        return [
            {"vms": list(names), "every": wait, "time_limit": wait, "port": port}
            for port, names in vms.items()
        ]


def _relative(path: Path, folder: Path) -> str:
    # A link to the file stays one: traces are looked for beside it.
    return written_from(folder.resolve(), path.absolute().parent.resolve() / path.name)


def write(
    folder: Path, origin: Origin, document: Mapping[str, Any], findings: Sequence[Finding]
) -> None:
    """Write the result and the experiments to ``folder``. Raises ``Unwritten``."""
    folder.mkdir(parents=True, exist_ok=True)
    for number, finding in enumerate(findings, 1):
        text = experiment_file(number, origin, finding, folder)
        write_output(folder / finding_name(number), text)
    write_document(folder, document)


def finding_name(number: int) -> str:
    return f"finding-{number}.yaml"


def write_document(folder: Path, document: Mapping[str, Any]) -> None:
    text = json.dumps(document, indent=2, ensure_ascii=False, allow_nan=False)
    write_output(folder / "survey.json", text + "\n")


def experiment_file(number: int, origin: Origin, finding: Finding, folder: Path) -> str:
    """Return an experiment for ``folder`` that repeats ``finding`` with `fusion chaos run`.

    It fails as long as the service loses more than half of what it lost in the survey.
    """
    case, lost_s = finding.result.case, sum(step.lost_s for step in finding.harm.steps)
    figure = f"service_lost_s of {finding.service}"
    if origin.lacks_services:
        figure = f"downtime_s of {_worst_vm(finding, origin.datacenter)}"
    expectations = [f"{figure} <= {max(lost_s / 2, 1.0):.0f}s"]
    if finding.result.lost_entries:
        expectations.append("lost_durable_entries == 0")
    tree: dict[str, Any] = {
        "experiment": f"weak-spot-{number}",
        "question": f"{case}: how long is {finding.service} down? The survey found {lost_s:.1f} s.",
        **origin.tree(folder, _harmed_services(finding)),
        "settle": f"{SETTLE_S:g}s",
        "duration": f"{case.end_s:g}s",
        "faults": [fault_entry(fault) for fault in case.faults()],
        "expectations": expectations,
    }
    return yaml.safe_dump(tree, sort_keys=False, allow_unicode=True, width=100)


def _worst_vm(finding: Finding, datacenter: Datacenter) -> str:
    """Return the VM of the service of ``finding`` that was down longest."""
    vms = Dependencies(datacenter.services).vms_of(finding.service)
    return next((fate.vm for fate in finding.result.fates if fate.vm in vms), vms[0])


def _harmed_services(finding: Finding) -> set[str]:
    """Return the service of ``finding``, and all others that lose time or data in its trial."""
    result = finding.result
    harms = result.harms.items()
    harmed = {name for name, harm in harms if loses_anything(harm) or result.loses_data(name)}
    return harmed | {finding.service}
