"""Hook of an upgrade: ask the launcher that is about to be replaced to save its datacenter.

Only the head's pod can save, and no pod has a Kubernetes token. So the request is a file on the
volume, in the folder ``save`` that ``launch.py`` has while its datacenter runs. The argument is the
``FUSION_HOME`` of the new values; if that has not changed, the datacenter simply goes on.
"""

import sys
import time
from pathlib import Path

#: Helm gives a hook five minutes by default.
TIMEOUT_S = 240.0
POLL_S = 0.5


def save_others(own: Path) -> None:
    for folder in own.parent.glob("*/save"):
        is_saved = (folder.parent / "resume").exists()  # by an upgrade that has failed later
        if folder.parent != own and not is_saved and (failure := request_save(folder)):
            sys.exit(f"error: {failure}; to upgrade without the datacenter, add --no-hooks")


def request_save(folder: Path) -> str:
    """Return why the datacenter was not saved; empty if it was."""
    request, answer = folder / "request", folder / "answer"
    answer.unlink(missing_ok=True)
    request.touch()
    deadline = time.monotonic() + TIMEOUT_S
    while request.exists() and time.monotonic() < deadline:
        time.sleep(POLL_S)
    request.unlink(missing_ok=True)
    if not answer.exists():
        return "the launcher in the head's pod didn't save the datacenter in time"
    return answer.read_text(encoding="utf-8").strip()


if __name__ == "__main__":
    save_others(Path(sys.argv[1]))
