"""Instants of a simulated fault."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class FaultInstants:
    """Beginning and end of a fault, and the end of the simulation.

    A fault that outlasts all restarts changes nothing more until its end. So ``left_out_s`` of it
    are not simulated: infinite if it does not end by itself.
    """

    began_s: float
    healed_s: float
    end_s: float
    left_out_s: float = 0.0

    @staticmethod
    def of(began_s: float, lasts_s: float, restarts_s: float, returns_s: float) -> FaultInstants:
        """Return the instants of a fault that ``lasts_s`` (0: until it is healed), in a datacenter
        that restarts all VMs within ``restarts_s``. Its targets are back ``returns_s`` after its
        end.
        """
        if not lasts_s:
            end_s = began_s + restarts_s
            return FaultInstants(began_s, end_s, end_s, float("inf"))
        simulated_s = min(lasts_s, restarts_s)
        healed_s = began_s + simulated_s
        end_s = healed_s + returns_s + restarts_s
        return FaultInstants(began_s, healed_s, end_s, lasts_s - simulated_s)

    def since(self, at_s: float) -> float:
        """Return the time from the beginning of the fault to an instant of the simulation."""
        return at_s - self.began_s + (self.left_out_s if at_s >= self.healed_s else 0.0)
