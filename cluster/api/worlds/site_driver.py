"""Driver of the other site of a datacenter."""

from __future__ import annotations

from pathlib import Path

from cluster.api.connection import Connection
from cluster.api.worlds.driver import Driver, Operation
from fusion.base.skipped_time import SkippedTime


def driver_at(driver: Driver, site: str) -> Driver:
    """Return the driver of ``site``: always the same one, so that handles can be compared."""
    first = driver.first if isinstance(driver, _SiteDriver) else driver
    if site == first.name:
        return first
    return first.site_drivers.setdefault(site, _SiteDriver(first, site))


class _SiteDriver(Driver):
    """Runs operations with the driver of the ``first`` site, over a connection to the other."""

    def __init__(self, first: Driver, site: str) -> None:
        super().__init__(site)
        self.first = first
        self.is_exact = first.is_exact

    @property
    def can_skip(self) -> bool:
        return self.first.can_skip

    def do[T](self, operation: Operation[T]) -> T:
        return self.first.do(self._there(operation))

    def read[T](self, operation: Operation[T]) -> T:
        return self.first.read(self._there(operation))

    def _there[T](self, operation: Operation[T]) -> Operation[T]:
        async def there(connection: Connection) -> T:
            async with self.first.connect_site(connection, self.name) as other:
                return await operation(other)

        return there

    def now(self) -> float:
        return self.first.now()

    def run(self, duration_s: float) -> None:
        self.first.run(duration_s)

    def run_skipping(self, duration_s: float) -> SkippedTime:
        return self.first.run_skipping(duration_s)

    def write_run(self, folder: Path) -> None:
        self.first.write_run(folder)

    def close(self) -> None:
        """Do nothing: it holds nothing of its own."""
