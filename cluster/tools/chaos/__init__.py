"""Chaos experiments: their execution, evidence and reports."""
