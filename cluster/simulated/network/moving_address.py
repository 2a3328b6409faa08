"""Network of a role with a standby: its name leads to the node that became active last."""

from __future__ import annotations

from cluster.runtime.network import Plane, Registration
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.network import SimulatedNetwork
from cluster.simulated.network.serving import Handlers, ServedMethods


class MovingAddress(SimulatedNetwork):
    """Network of one run of the role. Calls to the previous one break when it serves."""

    def __init__(self, fabric: Fabric, name: str) -> None:
        super().__init__(fabric, name)
        self._service: ServedMethods | None = None

    async def serve(
        self, name: str, register: Registration, plane: Plane = Plane.MANAGEMENT
    ) -> ServedMethods:
        handlers = Handlers()
        register(handlers)  # type: ignore[arg-type]
        former = self.fabric.services.get(self.node)
        service = self._service = ServedMethods(self.fabric, name, self.node, handlers)
        self.fabric.add(service)
        if former is not None:
            former.break_all("Connection reset by peer")
        return service

    def cut(self) -> None:
        """Send and answer nothing from now on: the incarnation is dead."""
        super().cut()
        if self._service is not None:
            self.fabric.remove(self._service)
            self._service.break_all("Socket closed")
