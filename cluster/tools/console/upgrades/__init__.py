"""Upgrades of state histories that earlier versions recorded.

``catalog.read`` passes each record through ``steps.upgrade``, so the health tables and the page
know only the current format. Files on disk don't change. Start with ``steps``; the other modules
have the longer steps.
"""
