"""Experiments: their definition, measurements and verdict."""
