"""Checks before a run: the possible targets of its faults, and whether its programs may run.

An experiment can be run against a datacenter that is in use. Users therefore see what it could
affect, and consent to its programs, before anything is changed.
"""
