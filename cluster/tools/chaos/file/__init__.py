"""Experiment files: reading, checks, and conversion to experiments.

An experiment may run for long and harm a live datacenter, so a file is refused as a whole if any
part of it cannot be run or judged. Start with ``loader``. ``schema`` has the keys,
``expansion`` converts them, and ``checks`` compares the result with the datacenter.
"""

from cluster.tools.chaos.experiments import experiments
from cluster.tools.chaos.file.loader import Loaded, load
from cluster.tools.chaos.file.mistakes import ExperimentFileError

__all__ = ["ExperimentFileError", "Loaded", "experiments", "load"]
