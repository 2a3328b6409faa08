"""Checks of the ports, files, certificates and accounts of the emulator itself.

A launched datacenter listens on ports and keeps keys and passwords on a real machine. The audit
shows a user whether any of these is exposed; it only reads, and connects to nothing. Start with
``audit``, which runs the checks. The audit of volumes is unrelated, and belongs to the VRM.
"""
