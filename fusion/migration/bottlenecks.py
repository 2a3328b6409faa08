"""Stages that can limit the speed of a migration."""

from __future__ import annotations

from enum import StrEnum


class Bottleneck(StrEnum):
    """Slowest stage of the first round of a migration."""

    LINK = "link"
    STREAM = "stream"
    RATE = "rate"
    THREADS = "threads"
    PROCESSORS = "processors"
    ZERO_PAGES = "zero-pages"


PHRASES = {
    Bottleneck.LINK: "the migration network",
    Bottleneck.STREAM: "the per-connection limit (migration.stream)",
    Bottleneck.RATE: "the adaptive rate (migration.rate)",
    Bottleneck.THREADS: "compression (migration.threads)",
    Bottleneck.PROCESSORS: "the source host's CPU (Dom0's CPU with a distributed switch)",
    Bottleneck.ZERO_PAGES: "reading unused memory",
}
