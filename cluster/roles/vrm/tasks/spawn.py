"""Type of the function that starts background work of the VRM."""

from collections.abc import Callable, Coroutine
from typing import Any

#: Starts a coroutine that ends with the VRM. An exception in it crashes the VRM.
Spawn = Callable[[Coroutine[Any, Any, None]], object]
