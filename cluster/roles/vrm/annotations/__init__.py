"""Texts of REST clients about objects.

Clients of FusionCompute set descriptions and create folders, and expect to read them back, although
these have no effect in the emulator. The VRM keeps such texts without interpreting them
(``store``), so that they outlive the REST server, which reads and writes them through ``service``.
"""
