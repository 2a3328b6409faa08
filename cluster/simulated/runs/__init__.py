"""Simulated runs: their execution, their measures, and their records on disk.

A world alone only passes time. A run adds faults, operators and invariants, measures the result,
and can be recorded so that it is repeated exactly. Commands and tools enter the simulation here.
Start with ``run`` for one seed, ``campaign`` for many, and ``record`` for the files.
"""
