"""The running datacenter: seams, roles, and the worlds that they run in.

This package adds time, messages, processes and files to the pure model in ``fusion``. Each entry is
a layer, and imports point one way: from ``cli`` down to ``runtime``. Start with ``runtime``, whose
interfaces let the code in ``roles`` run unchanged in both worlds, ``live`` and ``simulated``.
"""

TYPE_CHECKING = False  # typing takes long to import

if TYPE_CHECKING:
    from cluster.api.datacenter import Datacenter as Datacenter
else:

    def __getattr__(name: str) -> object:
        if name != "Datacenter":
            raise AttributeError(f"module 'cluster' has no attribute {name!r}")
        from cluster.api.datacenter import Datacenter

        return Datacenter
