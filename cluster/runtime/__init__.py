"""Interfaces that a world gives to its roles, and helpers of all roles."""
