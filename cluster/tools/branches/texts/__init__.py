"""Texts of changes, as people type them."""
