"""Guests that are members of guest clusters."""
