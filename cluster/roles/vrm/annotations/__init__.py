"""Texts of REST clients about objects."""
