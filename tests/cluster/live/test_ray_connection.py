"""Errors from Ray's logs in messages about a failed start."""

from pathlib import Path

from cluster.live.launch.ray_connection import error_summary, last_ray_error


def test_the_last_error_in_rays_logs_is_told(tmp_path: Path) -> None:
    assert last_ray_error(tmp_path) == ""
    logs = tmp_path / "r" / "session_latest" / "logs"
    logs.mkdir(parents=True)
    (logs / "gcs_server.out").write_text(
        "[2026-01-31 12:00:02,000 E 17 17] (gcs_server) gcs_actor.cc:1: no node fits\n"
        "[2026-01-31 12:00:09,000 I 17 17] (gcs_server) gcs_actor.cc:1: still pending\n"
    )
    (logs / "raylet.out").write_text(
        "[2026-01-31 12:00:01,000 E 18 18] (raylet) worker_pool.cc:2: no worker came\n"
        "a line of something else\n"
    )
    assert last_ray_error(tmp_path) == "gcs_server: no node fits"


def test_what_ray_says_is_cut_only_after_something_was_said() -> None:
    assert error_summary(RuntimeError("\nno port is free\n  at worker.py:12")) == "no port is free"
    mismatch = (
        "Version mismatch: The cluster was started with:\n    Ray: 2.60.0\n    Python: 3.11.7"
    )
    assert error_summary(RuntimeError(mismatch)).endswith(
        "started with: Ray: 2.60.0 Python: 3.11.7"
    )
    assert error_summary(TimeoutError()) == "TimeoutError()"
