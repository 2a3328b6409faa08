"""Prometheus' text format for scrapes, with the text of permanent labels built only once.

The renderers of prometheus-client write some 80,000 samples a second (text) or 50,000
(OpenMetrics), and spend most of the time on labels that did not change since the last scrape.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from prometheus_client import generate_latest
from prometheus_client.core import Metric
from prometheus_client.registry import Collector

#: The format that every version of Prometheus accepts.
CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

_ESCAPES = str.maketrans({"\\": r"\\", "\n": r"\n", '"': r"\""})


class LabelSet(dict[str, str]):
    """Labels that samples have in every scrape, with their ``text`` in the exposition format."""

    __slots__ = ("text",)

    def __init__(self, labels: Mapping[str, str]) -> None:
        super().__init__(labels)
        pairs = (f'{name}="{value.translate(_ESCAPES)}"' for name, value in labels.items())
        self.text = "{" + ",".join(pairs) + "}"


def page(collector: Collector) -> bytes:
    """Return all metrics of ``collector`` (or a registry) in text format."""
    return b"".join(texts(collector))


def texts(collector: Collector) -> Iterable[bytes]:
    """Yield the parts of its page, each of whole lines."""
    for metric in collector.collect():
        yield from _written(metric)


def _written(metric: Metric) -> Iterable[bytes]:
    labels = [one.labels.text for one in metric.samples if isinstance(one.labels, LabelSet)]
    if not labels or len(labels) < len(metric.samples):
        yield generate_latest(_Only(metric))
        return
    yield generate_latest(_Only(Metric(metric.name, metric.documentation, metric.type)))
    # Prometheus accepts numbers as Python writes them, including inf and nan.
    samples = zip(metric.samples, labels, strict=True)
    yield "".join([f"{one.name}{text} {one.value}\n" for one, text in samples]).encode()


class _Only(Collector):
    """A single metric, for functions of the library that expect a registry."""

    def __init__(self, metric: Metric) -> None:
        self._metric = metric

    def collect(self) -> Iterable[Metric]:
        return (self._metric,)
