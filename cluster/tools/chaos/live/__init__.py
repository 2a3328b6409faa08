"""Experiments and faults in the live world."""
