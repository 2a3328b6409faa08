"""Tools for incidents: collection of the records of a run, and audit of the emulator."""
