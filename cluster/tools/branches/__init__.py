"""Branches of recorded runs: the same past, and other futures."""
