"""Below ``uv run``, Ray gets no runtime environment, for which it would pack and upload ``/``.

No Ray starts and no file is read: ``ray.init`` only asks Ray which environment it would use.
"""

import json
import os
import subprocess
import sys

import pytest

UV_HOOK = "ray._private.runtime_env.uv_runtime_env_hook.hook"

# Ray reads its settings when it is imported, so the import has to stay where the product makes it.
JOIN = """
import asyncio, importlib.machinery, json, sys
from cluster.live.launch import ray_connection
from cluster.live.launch.ray_address import RayAddress

def print_environment(runtime_env=None, _skip_env_hook=False, **settings):
    from ray._private.worker import _maybe_modify_runtime_env
    print(json.dumps(_maybe_modify_runtime_env(runtime_env, _skip_env_hook) or {}))

class WithoutInit:
    def find_spec(self, name, path=None, target=None):
        if name != "ray":
            return None
        spec = importlib.machinery.PathFinder.find_spec(name)
        load = spec.loader.exec_module
        def load_and_replace(ray):
            load(ray)
            ray.init = print_environment
        spec.loader.exec_module = load_and_replace
        return spec

sys.meta_path.insert(0, WithoutInit())
ray_connection.is_loopback_only = lambda where: True
if "planted" in sys.argv:
    ray_connection._prevent_uploads = lambda: None
where = RayAddress("127.0.0.2:1", "--ray-address")
asyncio.run(ray_connection.RayConnection().join(where, "test"))
"""


def runtime_environment(folder, variables, *arguments):
    # Ray recognises uv by the command line of an ancestor, so a shell of that name stands in.
    (folder / "uv").symlink_to("/bin/sh")
    (folder / "run").write_text('"$@"\nexit $?\n')
    (folder / "join.py").write_text(JOIN)
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("RAY_")}
    command = [folder / "uv", "run", sys.executable, "join.py", *arguments]
    return json.loads(subprocess.check_output(command, cwd=folder, env=inherited | variables))


@pytest.mark.parametrize(
    "variables",
    [{}, {"RAY_ENABLE_UV_RUN_RUNTIME_ENV": "1"}, {"RAY_RUNTIME_ENV_HOOK": UV_HOOK}],
    ids=["default", "switched-on", "as-a-hook"],
)
def test_joining_a_cluster_uploads_nothing(tmp_path, variables):
    assert runtime_environment(tmp_path, variables) == {}


@pytest.mark.planted
def test_without_the_precaution_ray_would_upload_the_root_folder(tmp_path):
    assert runtime_environment(tmp_path, {}, "planted")["working_dir"] == "/"
