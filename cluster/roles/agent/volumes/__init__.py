"""Moves of volumes to another array while their VM runs."""
