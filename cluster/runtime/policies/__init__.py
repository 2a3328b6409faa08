"""Policies of users: their interface to the VRM, and their files."""
