"""The version of this package, as in ``pyproject.toml``.

Nearly every command needs it, and ``importlib.metadata`` imports half of the standard library.
"""

VERSION = "0.7.0"
