"""Oracles, one file for each subject. ``findings.py`` has the claim of each."""
