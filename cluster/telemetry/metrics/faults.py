"""Metrics of injected faults, with the parties that they have affected."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from fusion.chaos.faults.kinds import FaultMechanism
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan

#: Number of ended faults that are still shown. A reboot, for one, is over before any scrape.
ENDED_SHOWN = 10

_PEERS_NAMED = 3
_LABELS = ("datacenter", "kind", "part", "target", "peers")


class FaultMetrics(Collector):
    """Renders the faults that ``spans`` returns; it is safe in any thread if ``spans`` is."""

    def __init__(self, datacenter: str, spans: Callable[[], Sequence[FaultSpan]]) -> None:
        self._datacenter = datacenter
        self._spans = spans

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        spans = self._spans()
        ended = [span for span in spans if span.ended_s is not None]
        ended.sort(key=lambda span: span.ended_s or 0.0)
        # Of faults with the same labels, the last one counts.
        shown = {
            (span.fault.kind.value, _part(span.fault), target, _peers(span.fault)): span
            for span in (*ended[-ENDED_SHOWN:], *(it for it in spans if it.ended_s is None))
            for target in span.fault.targets
        }
        active = GaugeMetricFamily(
            "fusion_fault_active", "1 while an injected fault is active, then 0", labels=_LABELS
        )
        began = GaugeMetricFamily(
            "fusion_fault_began_seconds",
            "When a fault was injected (emulated seconds since the launch)",
            labels=_LABELS,
        )
        for labels, span in shown.items():
            active.add_metric((self._datacenter, *labels), float(span.ended_s is None))
            began.add_metric((self._datacenter, *labels), span.began_s)
        yield from (active, began)


def _part(fault: Fault) -> str:
    """Return the part of the datacenter that ``fault`` targets, such as ``host`` or ``link``."""
    spec = fault.kind.spec
    return (
        spec.mechanism.value
        if spec.mechanism in (FaultMechanism.LINK, FaultMechanism.PORT)
        else spec.targets[0].value
    )


def _peers(fault: Fault) -> str:
    """Return the other ends of links; a label is no place for a thousand names."""
    peers = fault.parameters.peers if isinstance(fault.parameters, LinkFault) else ()
    more = len(peers) - _PEERS_NAMED
    return ", ".join(peers[:_PEERS_NAMED]) + (f" and {more} more" if more > 0 else "")
