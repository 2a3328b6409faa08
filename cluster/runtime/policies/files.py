"""Files of policies: of this machine, or received from another one that has started work here.

Models go with them: files beside a policy whose names are in it as text.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from fusion.errors import Refused

if TYPE_CHECKING:  # every study imports this module, and few need these
    import ast
    from tempfile import TemporaryDirectory

#: Size of all models that go to another machine, at most.
MOST_BYTES = 2**30


@dataclass(frozen=True, slots=True)
class PolicyFiles:
    """Policies and models by their absolute paths, and the folders to which shorter ones are
    relative.
    """

    texts: Mapping[Path, bytes]
    models: Mapping[Path, bytes]
    folder: Path
    home: Path


#: Files that this process has used, for other machines.
_texts: dict[Path, bytes] = {}
_models: set[Path] = set()

#: Files that came from another machine, and the folder with its models.
_received: PolicyFiles | None = None
_place: Path | None = None
_temporary: TemporaryDirectory[str] | None = None

#: Folder in that of a run with the files from the machine of its launch, and their list there.
_STORED, _INDEX = "policies", "index.json"


def used() -> PolicyFiles:
    """Return the files that this process has used. Raises ``Refused`` if they are too large."""
    size = sum(path.stat().st_size for path in _models)
    if size > MOST_BYTES:
        raise Refused(
            f"the policies come with {size / 2**30:.1f} GiB of models, but at most 1 GiB can be "
            "sent to other machines; run on this machine only, without --ray-address"
        )
    models = {path: path.read_bytes() for path in sorted(_models)}
    return PolicyFiles(dict(_texts), models, Path.cwd(), Path("~").expanduser())


def receive(files: PolicyFiles) -> None:
    """Use ``files`` of another machine in place of those of this one."""
    global _received, _place, _temporary  # noqa: PLW0603 - a process runs the work of one other process
    _received, _place = files, None
    if files.models:
        from tempfile import TemporaryDirectory

        _temporary = TemporaryDirectory(prefix="fusion-models-")
        _place = Path(_temporary.name)
        _write(files.models, _place)


def store(files: PolicyFiles, run: Path) -> None:
    """Write ``files`` of another machine to the folder of a ``run``, for all its processes."""
    store_copies({**files.texts, **files.models}, run)
    index = {"texts": [*files.texts], "models": [*files.models]}
    text = json.dumps(index | {"folder": files.folder, "home": files.home}, default=str)
    (run / _STORED / _INDEX).write_text(text, encoding="utf-8")


def store_copies(contents: Mapping[Path, bytes], run: Path) -> None:
    """Write files of another machine to the places that ``stored_copy`` returns."""
    _write(contents, run / _STORED)


def stored_copy(run: Path, path: Path) -> Path:
    """Return the place of a file of another machine in the folder of a ``run``."""
    return run / _STORED / path.relative_to(path.anchor)


def receive_stored(run: Path) -> bool:
    """Use the files in the folder of a ``run`` in place of those of this machine, if it has any."""
    global _received, _place  # noqa: PLW0603 - a process runs the work of one other process
    if not (run / _STORED / _INDEX).exists():
        return False
    index, _place = json.loads((run / _STORED / _INDEX).read_bytes()), run / _STORED
    texts = {Path(path): located(Path(path)).read_bytes() for path in index["texts"]}
    models = dict.fromkeys(map(Path, index["models"]), b"")  # policies read them at their place
    _received = PolicyFiles(texts, models, Path(index["folder"]), Path(index["home"]))
    return True


def _write(contents: Mapping[Path, bytes], place: Path) -> None:
    for path, content in contents.items():
        copy = place / path.relative_to(path.anchor)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(content)


def current_folder() -> Path:
    """Return the folder to which the paths of the user are relative."""
    return Path.cwd() if _received is None else _received.folder


def expanded(path: str) -> Path:
    """Return ``path`` with the home folder of the user in place of ``~``."""
    if _received is not None and path.startswith("~/"):
        return _received.home / path[2:]
    return Path(path).expanduser()


def exists(path: Path) -> bool:
    """Return whether there is a file, here or where it came from."""
    if _received is None:
        return path.is_file()
    return path in _received.texts or path in _received.models


def text_of(path: Path) -> bytes:
    """Return the text of a policy. Raises ``OSError``."""
    if _received is not None and path in _received.texts:
        return _received.texts[path]
    text = _texts[path] = path.read_bytes()
    return text


def located(path: Path) -> Path:
    """Return the path of a policy or model on this machine, where its models are beside it."""
    return path if _place is None else _place / path.relative_to(path.anchor)


def models_of(path: Path, tree: ast.Module) -> tuple[Path, ...]:
    """Return the models of the policy ``path``, as paths relative to its folder."""
    import ast

    texts = {
        node.value
        for node in ast.walk(tree)
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
    }
    names = (Path(text) for text in sorted(texts) if 0 < len(text) < 256 and "\0" not in text)
    found = tuple(
        name
        for name in names
        if not (name.is_absolute() or ".." in name.parts or name.suffix == ".py")
        and exists(path.parent / name)
    )
    if _received is None:
        _models.update(path.parent / name for name in found)
    return found
