"""Launched datacenters that are kept: states saved from runs, and runs that continue them.

A run's own stores are enough to resume it, however it has ended. A saved state is a copy of them
that later launches do not remove. ``saving`` writes one, ``origin`` finds the state or the run that
a resume begins at, and ``restoring`` makes the stores of the new run from it.
"""
