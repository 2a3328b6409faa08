"""Small estates for cold starts, and the situations whose real outcomes are known."""

import json
from dataclasses import replace
from typing import NamedTuple

from cluster.files.datacenter import load as load_datacenter
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.survey.findings.reasons import Reasons
from cluster.tools.survey.findings.weak_spots import explain, weak_spots
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.health.accounts.words import cause_rows

HOSTS = {"name": "h{}", "count": 3, "cores": 8, "memory": "32GiB", "boot": "60s"}
CUT = {"kind": "site_loss", "at": 10, "lasts": 60}
H1_DIES = {"kind": "host_crash", "at": 10, "targets": "h1"}


def vm(name, boot=20, host="h1", **keys):
    timers = {"boot": boot, "shutdown": 5}
    return {"name": name, "vcpus": 1, "memory": "2GiB", "initial_host": host} | timers | keys


def estate(platform, *vms, array_boot=0, cluster=None, asked="app", **keys):
    """Return three hosts and the array nas. The service shop needs the VM ``asked``."""
    array = {"name": "nas", "boot": array_boot, "datastores": [{"name": "ds", "capacity": "1TiB"}]}
    return {
        "datacenter": "lab",
        "platform": platform,
        "clusters": [{"name": "main"} | (cluster or {})],
        "hosts": [HOSTS],
        "storage": {"arrays": [array]},
        "vms": list(vms),
        "services": [{"name": "shop", "needs": [{"all": asked}]}],
    } | keys


ONBOOT = {"ha": False, "autostart": True}
NEEDS_DB = {"boot_needs": "db"}
GIVES_UP = NEEDS_DB | {"boot_needs_timeout": "30s"}


class Situation(NamedTuple):
    """``lost_s`` is the downtime of shop; None if it stays down. ``causes`` are in their order."""

    datacenter: dict
    fault: dict
    lost_s: float | None
    causes: str


SITUATIONS = {
    "slow array": Situation(
        estate("vsphere", vm("app", 60), array_boot=180),
        CUT,
        330,
        "site-down array-boot fencing guest-boot",
    ),
    "autostart too early": Situation(
        estate("proxmox", vm("app", **ONBOOT), array_boot=90),
        CUT,
        None,
        "site-down host-boot start-timeout",
    ),
    "autostarts in turn": Situation(
        estate("proxmox", *(vm(name, **ONBOOT) for name in ("a", "b", "c", "d", "app"))),
        CUT,
        152,
        "site-down host-boot start-turn guest-boot",
    ),
    "delayed autostart": Situation(
        estate("proxmox", vm("app", **ONBOOT, autostart_delay="60s"), array_boot=90),
        CUT,
        202,
        "site-down host-boot start-delay guest-boot",
    ),
    "array before its hosts": Situation(
        estate("proxmox", vm("app", **ONBOOT), array_boot=90, hosts=[HOSTS | {"boot": "150s"}]),
        CUT,
        231,
        "site-down host-boot guest-boot",
    ),
    "VRM without power": Situation(
        estate("none", vm("app", **ONBOOT)),
        CUT,
        141,
        "site-down host-boot guest-boot",
    ),
    "HA in time": Situation(
        estate("proxmox", vm("app"), array_boot=90),
        CUT,
        296,
        "site-down array-boot fencing guest-boot",
    ),
    "HA gives up": Situation(
        estate("proxmox", vm("app"), array_boot=180),
        CUT,
        None,
        "site-down array-boot start-timeout",
    ),
    "guest waits": Situation(
        estate("vsphere", vm("db", 90), vm("app", **NEEDS_DB)),
        H1_DIES,
        118,
        "fencing guest-boot boot-needs",
    ),
    "guest gives up": Situation(
        estate("vsphere", vm("db", 90), vm("app", **GIVES_UP)),
        H1_DIES,
        None,
        "fencing guest-boot boot-needs missed-needs",
    ),
    "steps": Situation(
        estate(
            "vsphere",
            vm("db", 90, restart_priority="high"),
            vm("app", **GIVES_UP),
            cluster={"restart_in_steps": True},
        ),
        H1_DIES,
        138,
        "fencing queue guest-boot",
    ),
    "one of a pattern": Situation(
        estate("vsphere", vm("dc-1", 90), vm("dc-2", 90, "h2"), vm("app", 10, boot_needs="dc-*")),
        H1_DIES,
        38,
        "fencing guest-boot",
    ),
    "cycle": Situation(
        estate(
            "vsphere",
            vm("dns", boot_needs="nfs"),
            vm("nfs", host="h2", boot_needs="dns"),
            asked="dns",
        ),
        CUT,
        None,
        "site-down host-boot guest-boot boot-needs",
    ),
}


#: Situations that need an operator, each with the cause that remains.
LASTING = {
    "guest gives up": "missed-needs",
    "autostart too early": "start-timeout",
    "cycle": "boot-needs",
}


def write_experiment(folder, datacenter, faults, duration=480, **keys):
    (folder / "dc.yaml").write_text(json.dumps(datacenter))
    usual = {"question": "Is the shop back?", "datacenter": "dc.yaml", "settle": 3}
    usual["expectations"] = ["service_lost_s <= 6m"]
    file = folder / "x.yaml"
    file.write_text(json.dumps(usual | {"faults": faults, "duration": duration} | keys))
    return str(file)


def simulate(folder, datacenter, faults, duration=480, *, exact=False, **keys):
    loaded = load(write_experiment(folder, datacenter, faults, duration, **keys))
    return carry_out(replace(loaded, is_exact=exact), control=NO_CONTROL)


def account_of(run, name="shop"):
    return next(account for account in run.accounts if account.name == name)


def causes_in(account):
    return " ".join(row.phase.cause for row in cause_rows(account))


def lasting_causes(dc, name="shop"):
    """Return what keeps a service of a running datacenter down, as ``fusion status`` has it."""
    account = dc.services[name].account()
    return [wait.cause for wait in account.awaited] if account else []


def strike(dc, fault):
    """Inject the fault of a situation into a running datacenter."""
    target = fault.get("targets", dc.name)
    return dc.fault(fault["kind"], target, duration=fault.get("lasts"))


def surveyed_harms(file, failures):
    """Return the harm to shop of each of the ``failures``, which are the words of a survey."""
    with trials(load_datacenter(file), file, 1) as run:
        survey = Survey(run)
        survey.classes = [[each] for each in survey.failures if str(each) in failures]
        survey.try_singles()
        results = list(run.known.values())
    assert not [result for result in results if result.problem or result.unfinished]
    return [result.harms["shop"] for result in results]


def surveyed_harm(file, words):
    [harm] = surveyed_harms(file, [words])
    return harm


def weak_spots_of_power_cut(file):
    """Return the reason of each weak spot that a survey of only the power cut finds."""
    with trials(load_datacenter(file), file, 1) as run:
        survey = Survey(run)
        survey.classes = [[each] for each in survey.failures if each.is_power_cut]
        survey.try_singles()
        return [explain(survey, finding) for finding in weak_spots(survey)]


def reasons_of_failure(file, words):
    """Return the reason of each service that a survey of only one failure finds harmed."""
    with trials(load_datacenter(file), file, 1) as run:
        survey = Survey(run)
        survey.classes = [[each] for each in survey.failures if str(each) == words]
        survey.try_singles()
        reasons = Reasons(run.datacenter, survey.impact, run.placement)
        return {it.service: reasons.of(it.result, it.service) for it in survey.findings}
