"""A judged condition, with the VMs that it is about and the harm that it would still allow."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from fusion.chaos.experiment.asked_vms import asked_services, asked_vms
from fusion.chaos.experiment.evidence import Finding, Run
from fusion.chaos.experiment.figures import FIGURES, Downtime
from fusion.chaos.experiment.margins import margin_s, margins_of
from fusion.chaos.experiment.missing_requests import OF_LATENCY, OF_LEDGERS
from fusion.chaos.experiment.spec import Condition, PlannedFault
from fusion.settings.services import ServiceGroup, groups_of
from fusion.spec import Datacenter, VmSpec

ORDERS = "orders_s"

_OF_ANSWERS = ("answered_share", "latency_p95_s", "longest_gap_s", "availability", "errors")


@dataclass(frozen=True)
class Question:
    """A ``finding`` of ``run``. An experiment without conditions asks about any downtime."""

    finding: Finding
    run: Run
    site: Datacenter
    faults: Sequence[PlannedFault] = ()

    @property
    def condition(self) -> Condition:
        return self.finding.condition

    @property
    def limits_downtime(self) -> bool:
        return FIGURES[self.condition.figure].downtime is not None

    @property
    def limits_outage_length(self) -> bool:
        """Whether a longer outage could break it, and not only a VM that stays down."""
        counted = FIGURES[self.condition.figure].downtime
        return counted not in (None, Downtime.UNFINISHED_FAILOVERS)

    @property
    def limits_data_loss(self) -> bool:
        return self.condition.figure in OF_LEDGERS

    @property
    def limits_answers(self) -> bool:
        return self.condition.figure in _OF_ANSWERS

    @property
    def limits_latency(self) -> bool:
        return self.condition.figure in OF_LATENCY and self.condition.is_upper_limit

    @property
    def limits_orders(self) -> bool:
        return self.condition.figure == ORDERS and self.condition.is_upper_limit

    @cached_property
    def services(self) -> list[str]:
        return asked_services(self.condition, self.site)

    @cached_property
    def groups(self) -> list[ServiceGroup]:
        return [group for name in self.services for group in groups_of(name, self.site.services)]

    @cached_property
    def vms(self) -> set[str]:
        """Names of the VMs that it is about, and of their guest clusters."""
        return asked_vms(self.condition, self.site)

    @cached_property
    def specs(self) -> list[VmSpec]:
        return [vm.spec for vm in self.site.vms if vm.spec.name in self.vms]

    @cached_property
    def datastores(self) -> set[str]:
        return {volume.datastore for spec in self.specs for volume in self.site.volumes_of(spec)}

    @cached_property
    def spare_s(self) -> float | None:
        """Time by which the outages or the order in question could be longer; None if unknown."""
        margins_s = (it.spare_s for it in margins_of(self.finding, self.run, self.site))
        return min(margins_s, default=margin_s(self.finding, None, self.run))

    def could_fail_after(self, more_s: float) -> bool:
        return self.spare_s is None or self.spare_s <= more_s
