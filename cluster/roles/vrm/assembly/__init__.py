"""Stages in which ``wiring.py`` builds the capabilities of the VRM.

Capabilities get their dependencies as arguments, so the order of construction shows which one needs
which. The stages are compute, storage, scheduling and entry points. Each uses only earlier ones.
A new capability adds one call to a stage that has everything it needs.
"""
