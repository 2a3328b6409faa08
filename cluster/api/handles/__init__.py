"""Objects of the library: VMs, hosts and all others, with typed attributes and blocking methods.

Each method checks its arguments, and has a driver run an operation. The names in ``__all__`` of
these modules are a released interface, and their docstrings are its reference.
"""
