"""Faults: their kinds, their statistics, and schedules that are drawn from a seed.

Faults are drawn before a run and do not depend on its events, so a schedule can be stored and
repeated. Effects that both worlds must agree on are defined here as well. Start with the table in
``kinds``, from which the keys of files and the checks of commands are derived; ``drawing`` turns a
``plan`` into a ``schedule``.
"""
