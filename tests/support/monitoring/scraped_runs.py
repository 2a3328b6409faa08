"""Alerts of a simulated run, as promtool evaluates the real rules over its scrapes."""

from __future__ import annotations

import json
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from cluster import Datacenter
from cluster.simulated.runs.targets import SiteTargets
from cluster.telemetry.metrics.discovery import SCRAPE_S
from cluster.telemetry.observe.alert_rules import alert_rules, condition_ages
from cluster.telemetry.observe.recordings import recordings
from cluster.telemetry.observe.timing import Timing
from fusion.units import parse_duration
from tests.support.monitoring.scrape_check import ScrapeCheck
from tests.support.worlds.simulations import world_of

_NAME = re.compile(r"[\w:]+(?=\{)")
_PAIR = re.compile(r'(\w+)=("(?:[^"\\]|\\.)*")')
_REPORTED = re.compile(r"Labels:(\{.*\})\s+Annotations:(\{.*\})")

#: Stands for the names of all warnings in ``also``.
WARNINGS = "warning"


class FiringAlert(NamedTuple):
    labels: dict[str, str]
    annotations: dict[str, str]

    @property
    def name(self) -> str:
        return self.labels["alertname"]


class ScrapedRun:
    """Runs ``dc`` from scrape to scrape. ``outages`` has those of its health at each scrape.

    Alerts that are not critical count only if they are named in ``also``. ``steady`` takes the
    rules of a replay.
    """

    def __init__(self, dc: Datacenter, *also: str, steady: bool = False) -> None:
        self._dc, self._world = dc, world_of(dc)
        self._targets = SiteTargets(self._world, SCRAPE_S, lambda: "")
        timing = Timing.of(self._world.datacenter, steady=steady)
        alerts = [
            it
            for it in alert_rules(dc.name, timing)
            if it["labels"]["severity"] in ("critical", *also) or it["alert"] in also
        ]
        names, used = [it["alert"] for it in alerts], _NAME.findall(str(alerts))
        recorded = [it for it in recordings(dc.name, timing) if it.record in used]
        recorded += [it for it in condition_ages(dc.name, timing) if it.labels["rule"] in names]
        self._rules = [*(it.document() for it in recorded), *alerts]
        self._needed = set(_NAME.findall(str(self._rules)))
        self._series: dict[str, dict[int, float]] = defaultdict(dict)
        self._check = ScrapeCheck()
        self.outages: list[list[str]] = []
        self.each_second: list[list[str]] = []

    def run(self, scrapes: int) -> None:
        for _ in range(scrapes):
            self._targets.present()  # a role publishes its view only once it is a target
            for _ in range(SCRAPE_S):
                self._dc.run(1)
                self.each_second.append(self._present_outages())
            for name, labels, value in self._samples():
                pairs = ",".join(f"{key}={json.dumps(text)}" for key, text in labels.items())
                self._series[f"{name}{{{pairs}}}"][len(self.outages)] = float(value)
            self.outages.append(self.each_second[-1])

    def firing(self, folder: Path) -> list[set[str]]:
        """Return the names of the alerts that fire at each scrape."""
        scrapes = range(len(self.outages))
        fired = 'count by (alertname) (ALERTS{alertstate="firing"}) * 0'
        asked = [
            {"expr": f"{fired} + {k} or vector({k})", "eval_time": f"{k * SCRAPE_S}s"}
            for k in scrapes
        ]
        printed = self._evaluate(folder, {"promql_expr_test": asked})
        results = re.findall(r"got:(.*)", printed)
        assert len(results) == len(scrapes), printed
        return [set(re.findall(r"Fusion\w+", each)) for each in results]

    def alerts(self, folder: Path) -> list[list[FiringAlert]]:
        """Return the alerts that fire at each scrape, with their filled-in texts."""
        asked = [
            {"alertname": rule["alert"], "eval_time": f"{k * SCRAPE_S}s"}
            for k in range(len(self.outages))
            for rule in self._rules
            if "alert" in rule
        ]
        printed = self._evaluate(folder, {"alert_rule_test": asked})
        before, *reports = re.split(r"alertname: \w+, time: (\w+),", printed)
        assert before.split()[-1] in ("SUCCESS", "FAILED:"), printed
        found = [[] for _ in self.outages]
        for at, report in zip(reports[::2], reports[1::2], strict=True):
            for texts in _REPORTED.findall(report):
                pairs = ({k: json.loads(v) for k, v in _PAIR.findall(text)} for text in texts)
                found[int(parse_duration(at)) // SCRAPE_S].append(FiringAlert(*pairs))
        return found

    def active_alarms(self) -> list[set[tuple[str, str]]]:
        """Return the name and the object of the alarms at each scrape."""
        found = [set() for _ in self.outages]
        for series, values in self._series.items():
            if series.startswith("fusion_vrm_alarm_raised_seconds{"):
                labels = {k: json.loads(v) for k, v in _PAIR.findall(series)}
                for scrape in values:
                    found[scrape].add((labels["alarm"], labels["object"]))
        return found

    def _evaluate(self, folder: Path, questions: dict) -> str:
        """Return the output of promtool, which prints only results that it does not expect."""
        scrapes, every = range(len(self.outages)), f"{SCRAPE_S}s"
        series = [
            {"series": name, "values": " ".join(str(values.get(k, "stale")) for k in scrapes)}
            for name, values in self._series.items()
        ]
        test = {"interval": every, "input_series": series, **questions}
        files = {
            "rules": {"groups": [{"name": "all", "rules": self._rules}]},
            "test": {"rule_files": ["rules"], "evaluation_interval": every, "tests": [test]},
        }
        for name, content in files.items():
            (folder / name).write_text(json.dumps(content), "utf-8")
        command = ["promtool", "test", "rules", folder / "test"]
        done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
        return done.stdout + done.stderr

    def _samples(self) -> Iterator[tuple[str, dict[str, str], float]]:
        for target in self._targets.present():
            own = {"job": f"fusion-{self._dc.name}", "role": target.role}
            own |= {"process": target.process, "instance": target.node or target.process}
            yield "up", own, target.collectors is not None
            for collector in target.collectors or ():
                for sample in self._check.scrape(collector):
                    if sample.name in self._needed:
                        yield sample.name, {**sample.labels, **own}, sample.value
        assert self._check.late == []

    def _present_outages(self) -> list[str]:
        if not any(it.role == "vrm" and it.collectors for it in self._targets.present()):
            return []  # a question would let time pass
        return [it.text for it in self._dc.status().health.problems if it.level == "outage"]
