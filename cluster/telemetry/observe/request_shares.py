"""Share of answered requests in PromQL, as ``fusion.base.request_counts`` defines it."""

from __future__ import annotations

REQUESTS = "fusion_client_requests_total"
UNSENT = "fusion_client_unsent_requests_total"


def answered_share(summed: str, selector: str, window: str) -> str:
    """Return the share for the clients of ``selector``; ``summed`` is ``sum`` with its grouping."""
    answered = f'rate({REQUESTS}{{{selector},outcome="answered"}}[{window}])'
    # Only sent requests have an outcome, so "or" keeps both. Unlike "+", it also works with
    # records that lack the second metric.
    due = f"rate({REQUESTS}{{{selector}}}[{window}]) or rate({UNSENT}{{{selector}}}[{window}])"
    return f"{summed} ({answered}) / ({summed} ({due}) > 0)"
