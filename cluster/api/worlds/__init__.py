"""Drivers, which run operations in a world: in virtual time, or over real ports."""
