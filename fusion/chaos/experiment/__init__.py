"""Experiments: their definition, measurements and verdict.

A verdict can be trusted if it follows from recorded evidence alone, whichever world produced that.
This package therefore runs nothing and measures nothing: ``cluster.tools.chaos`` does both. Read
``spec`` for the definition of an experiment, ``evidence`` for the record of a run, and ``verdict``
for the step from both to a result.
"""
