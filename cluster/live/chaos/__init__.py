"""Faults in the live world.

Live faults kill or suspend real processes, and the program that began one may itself die. So every
fault is recorded before it begins, and another program can end it. Start with ``injector``;
``by_hand`` has the faults that operators start. The counterpart is ``cluster.simulated.chaos``.
"""
