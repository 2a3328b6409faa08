"""Faults, and experiments with them."""
