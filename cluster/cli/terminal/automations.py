"""Balancing and power management of all clusters, in place of those of the file."""

from __future__ import annotations

from dataclasses import dataclass, replace

from cluster.cli.terminal.options import BALANCING, POWER_MANAGEMENT
from fusion.errors import InvalidInput
from fusion.settings.balancing import Automation
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class Automations:
    """Automations of all clusters; ``None`` is that of the file."""

    balancing: Automation | None = None
    power_management: Automation | None = None

    def apply_to(self, datacenter: Datacenter) -> Datacenter:
        """Return ``datacenter`` with these automations, and all other settings of its own."""
        clusters = datacenter.clusters
        if self.balancing is not None:
            clusters = tuple(
                replace(each, balancing=replace(each.balancing, automation=self.balancing))
                for each in clusters
            )
        if self.power_management is not None:
            clusters = tuple(
                replace(each, power=replace(each.power, automation=self.power_management))
                for each in clusters
            )
        return replace(datacenter, clusters=clusters)

    def words(self) -> list[str]:
        """Return the options of a command with this effect."""
        given = (BALANCING, self.balancing), (POWER_MANAGEMENT, self.power_management)
        return [word for option, value in given if value is not None for word in (option, value)]


def read_automations(balancing: str | None, power_management: str | None) -> Automations:
    """Return the values of the two options. Raises ``InvalidInput``."""
    return Automations(_read(balancing, BALANCING), _read(power_management, POWER_MANAGEMENT))


def combinations(balancing: str | None, power_management: str | None) -> list[Automations]:
    """Return all combinations of the values of the two options, each a list such as
    ``off,automatic``. Raises ``InvalidInput``.
    """
    return [
        read_automations(one, other)
        for one in _parts(balancing)
        for other in _parts(power_management)
    ]


def _parts(text: str | None) -> list[str] | list[None]:
    return [None] if text is None else list(dict.fromkeys(text.replace(" ", "").split(",")))


def _read(text: str | None, option: str) -> Automation | None:
    try:
        return None if text is None else Automation(text.strip().lower())
    except ValueError:
        raise InvalidInput(
            f"{option}: unknown value {text!r}; use off, manual or automatic"
        ) from None
