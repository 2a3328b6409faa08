"""Skipping of quiet time, compared with exact runs."""
