"""Arguments of ``study``, as the modules that answer get them. It does without typer."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from cluster.system import shell
from fusion.errors import InvalidInput
from fusion.units import parse_duration

#: Repeats by default where several policies or values are compared.
REPEATS = 4
MOST_REPEATS = 1000


#: Longest study: ten years.
_LONGEST_S = 3650 * 86400.0


class StudyArguments(NamedTuple):
    """Arguments of the command line; the names are those of its options."""

    source: str
    duration: str | None = None
    policy: tuple[str, ...] = ()
    vary: tuple[str, ...] = ()
    rules: str | None = None
    power_management: str | None = None
    repeats: int | None = None
    pue: float | None = None
    tariff: tuple[Path, ...] = ()
    decimal_mark: str | None = None
    date_order: str | None = None
    lose: tuple[str, ...] = ()
    must_fit: bool = False
    question: tuple[str, ...] = ()
    limit: tuple[str, ...] = ()
    tolerated_hosts: int | None = None
    grow: str | None = None
    buy: str | None = None
    into: str | None = None
    map: tuple[str, ...] = ()
    waves: str | None = None
    report: Path | None = None
    jobs: int | None = None
    ray_address: str | None = None
    datasets: Path | None = None
    json: bool = False

    @property
    def until_s(self) -> float | None:
        """Duration of the study, None if the loads decide. Raises ``InvalidInput``."""
        if self.duration is None:
            return None
        try:
            until_s = parse_duration(self.duration)
        except InvalidInput as mistake:
            raise InvalidInput(f"--for: {mistake}") from None
        if until_s <= 0:
            raise InvalidInput(f"--for: {self.duration} is too short; try 24h, for example")
        if until_s > _LONGEST_S:
            raise InvalidInput(f"--for: {self.duration} is too long; the maximum is 3650d")
        return until_s

    @property
    def has_conditions(self) -> bool:
        """Whether there are options that only questions have."""
        return bool(self.limit) or (self.tolerated_hosts, self.grow, self.buy) != (None,) * 3

    @property
    def begins_with_overview(self) -> bool:
        """Whether the text is about an estate of one's own first, and not about policies alone."""
        from cluster.files.datacenter.loader import scenarios

        of_policies = self.policy or self.vary or self.rules
        return not of_policies and self.source not in scenarios()

    @property
    def has_overview(self) -> bool:
        """Whether text, JSON or a page has the overview; not by rules that ignore memory."""
        if self.rules:
            return False
        return self.json or self.report is not None or self.begins_with_overview

    def command(self) -> str:
        """Return the shell command that repeats the study."""
        words = ["fusion", "study", self.source]
        if self.duration is not None:
            words += ["--for", self.duration]
        for option, values in (
            ("policy", self.policy),
            ("vary", self.vary),
            ("lose", self.lose),
            ("question", self.question),
            ("limit", self.limit),
            ("map", self.map),
        ):
            words += [f"--{option}={value}" for value in values]
        if self.must_fit:
            words.append("--must-fit")
        if self.buy is not None:
            words += ["--buy", self.buy]
        for option, value in (
            ("into", self.into),
            ("waves", self.waves),
            ("grow", self.grow),
            ("tolerated-hosts", self.tolerated_hosts),
            ("rules", self.rules),
            ("power-management", self.power_management),
            ("repeats", self.repeats),
            ("pue", None if self.pue is None else f"{self.pue:g}"),
            ("decimal-mark", self.decimal_mark),
            ("date-order", self.date_order),
        ):
            if value is not None:
                words += [f"--{option}", str(value)]
        words += [f"--tariff={path}" for path in self.tariff]
        if self.datasets is not None:
            words += ["--datasets", str(self.datasets)]
        return shell.join(words)
