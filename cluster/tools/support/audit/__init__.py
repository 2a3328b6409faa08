"""Checks of the ports, files, certificates and accounts of the emulator itself."""
