"""The running datacenter: seams, roles, and the worlds that they run in.

This package adds time, messages, processes and files to the pure model in ``fusion``. Each entry is
a layer, and imports point one way: from ``cli`` down to ``runtime``. Start with ``runtime``, whose
interfaces let the code in ``roles`` run unchanged in both worlds, ``live`` and ``simulated``.

``from cluster import Datacenter`` gives the library of ``api``, which is imported only then.
"""

TYPE_CHECKING = False  # typing takes long to import

if TYPE_CHECKING:
    from cluster.api.public import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        if name == "__all__":
            return list(_public())
        # The import of a subpackage asks for its name first, and must not load the library.
        if name[0].isupper() and name in _public():
            return _public()[name]
        raise AttributeError(f"module 'cluster' has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*globals(), *_public()]

    def _public() -> dict[str, object]:
        from cluster.api import public

        return {name: value for name, value in vars(public).items() if name[0].isupper()}
