"""Faults, and experiments with them.

An experiment has to mean the same in the live and in the simulated world. So faults and experiments
are plain data here, and the verdict is a function of measurements. Read ``faults`` first, then
``splits`` and ``experiment``. The code that injects faults is in ``cluster.tools.chaos`` and
``cluster.simulated.chaos``.
"""
