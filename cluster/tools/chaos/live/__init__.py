"""Experiments and faults in the live world.

Live faults kill or suspend real processes, and the command that began one may itself die. So every
fault is recorded before it begins, and can be ended by another command. Start with ``injector``;
``experiment`` runs a whole experiment, and ``fault_service`` handles single faults that people
start.
"""
