"""Tests of what users do on their laptops, on every system. On Linux, they imitate macOS."""
