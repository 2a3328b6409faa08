"""Volumes with an identity of their own: created alone, attached, detached and enlarged."""
