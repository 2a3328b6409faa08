"""Experiment files: reading, checks, and conversion to experiments."""

from cluster.tools.chaos.file.loader import Loaded, experiments, is_experiment, load
from cluster.tools.chaos.file.mistakes import ExperimentFileError

__all__ = ["ExperimentFileError", "Loaded", "experiments", "is_experiment", "load"]
