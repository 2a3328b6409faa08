"""Objects of the library: VMs, hosts and all others, with typed attributes and blocking methods.

These names are a released interface, and their docstrings are its reference.
"""
