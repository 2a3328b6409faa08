"""Sources of a datacenter: a file, a packaged scenario, the keys of a file, or a saved state."""

from __future__ import annotations

import json
import os
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.api import values
from cluster.runtime.embedding import embedded
from fusion.errors import InvalidInput, Refused

if TYPE_CHECKING:
    from fusion.programs.published import Published
    from fusion.spec import Datacenter

__all__ = ["Publish", "Source"]

#: A path, the name of a packaged scenario, a dictionary with datacenter file keys, or the folder of
#: a saved state.
Source = str | os.PathLike[str] | Mapping[str, object]
#: Loopback ports to forward to VMs, as ``"5432=db-1:5432"`` or ``{5432: "db-1:5432"}``; 0 picks any
#: free port.
Publish = str | Sequence[str] | Mapping[int, str]


@dataclass(frozen=True, slots=True)
class Beginning:
    """Checked arguments of ``simulate`` and ``launch``. ``replaced`` has keys of the file."""

    source: str | Mapping[str, object]
    replaced: Mapping[str, object]
    policy: str | None
    datasets: Path | None
    run_programs: bool = False
    publish: tuple[str, ...] = ()

    @classmethod
    def of(
        cls,
        source: object,
        *,
        seed: object = None,
        name: object = None,
        platform: object = None,
        policy: object = None,
        datasets: object = None,
        run_programs: object = False,
        publish: object = (),
    ) -> Beginning:
        """Raise ``FusionError`` for an argument that is wrong, or that a saved state refuses."""
        replaced: dict[str, object] = {}
        if seed is not None:
            replaced["seed"] = values.seed(seed)
        if name is not None:  # it runs beside one with the name and the ports of the file
            replaced |= {"datacenter": values.text(name, "name"), "first_port": None}
        if platform is not None:
            replaced["platform"] = values.text(platform, "platform")
        beginning = cls(
            _keys(source) if isinstance(source, Mapping) else _path_or_name(source),
            replaced,
            None if policy is None else values.text(policy, "policy"),
            None if datasets is None else values.path(datasets, "datasets"),
            values.switch(run_programs, "run_programs"),
            _ports(publish),
        )
        if beginning.saved_state is not None:
            changes = {"seed": seed, "name": name, "platform": platform, "policy": policy}
            for place, given in changes.items():
                if given is not None:
                    raise Refused(f"{place}: a saved state can't be changed; remove this argument")
        return beginning

    @property
    def seed(self) -> int | None:
        """The seed that replaces that of its source, if any."""
        return values.seed(self.replaced["seed"]) if "seed" in self.replaced else None

    @property
    def saved_state(self) -> Path | None:
        """The folder of the state that it continues, if any."""
        from cluster.files.datacenter import scenarios

        if not isinstance(self.source, str) or self.source in scenarios():
            return None
        return Path(self.source).absolute() if Path(self.source).is_dir() else None

    def described(self) -> Datacenter:
        """Return the datacenter of a source that is no saved state. Raises ``InvalidInput``."""
        from cluster.files.datacenter.loader import NO_FILE, load
        from fusion.networks.card_warnings import port_group_warnings

        source, keys = (self.source, {}) if isinstance(self.source, str) else (NO_FILE, self.source)
        replaced = {**keys, **self.replaced}
        with embedded():
            datacenter = load(source, datasets=self.datasets, policy=self.policy, replaced=replaced)
        for text in port_group_warnings(datacenter):
            warnings.warn(text, RuntimeWarning, stacklevel=2)
        return datacenter

    def check_programs(self, datacenter: Datacenter) -> tuple[Published, ...]:
        """Return the ports to publish. Raises ``FusionError`` if programs may not or cannot run."""
        from cluster.programs.permission import check_programs, check_published

        check_programs(datacenter, allowed=self.run_programs, option="run_programs=True")
        return check_published(datacenter, self.publish, "publish")


def _ports(publish: object) -> tuple[str, ...]:
    if isinstance(publish, Mapping):
        return tuple(f"{port}={target}" for port, target in publish.items())
    texts = publish if isinstance(publish, list | tuple) else [publish]
    return tuple(values.text(each, "publish") for each in texts)


def _path_or_name(source: object) -> str:
    if not isinstance(source, str | os.PathLike):
        raise InvalidInput(f"source: {source!r} is not a path, a scenario name or a dictionary")
    if isinstance(source, str) and "\n" in source:
        raise InvalidInput("source: pass the file's path, or its contents as a dictionary")
    path = values.path(source, "source")
    # A path is never the name of a scenario.
    return source if isinstance(source, str) else str(path.absolute())


def _keys(source: Mapping[str, object]) -> dict[str, object]:
    """Return a copy with only the types that a file has."""

    def plain(value: object) -> object:
        if isinstance(value, os.PathLike):
            return os.fspath(value)
        if isinstance(value, Mapping):
            return dict(value)
        if hasattr(value, "tolist"):  # numbers and arrays of numpy
            return value.tolist()
        raise TypeError(f"found a {type(value).__name__}")

    try:
        keys: dict[str, object] = json.loads(json.dumps(source, default=plain))
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidInput(
            f"source: only strings, numbers, lists and dictionaries are allowed; {error}"
        ) from None
    return keys
