"""Number of examples that Hypothesis tries."""

from __future__ import annotations

from hypothesis import settings


def examples(least: int) -> settings:
    """Try at least so many examples, and as many as the profile has if these are more."""
    usual = settings()
    return settings(usual, max_examples=max(least, usual.max_examples))
