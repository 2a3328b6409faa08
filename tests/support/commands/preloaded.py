"""Modules that the fork server of ``single_role`` imports once for all its processes.

None of these modules may start a thread.
"""

import gc
from importlib import import_module
from pkgutil import walk_packages

MODULES = (
    "pytest",
    "cluster.api.public",
    "cluster.cli.main",
    "cluster.cli.observe",
    "cluster.cli.observe_replay",
    "tests.support.worlds.small_worlds",
)

#: They are imported with all their modules, since commands import much only when they run.
PACKAGES = (
    "cluster.cli.chaos",
    "cluster.cli.gate",
    "cluster.cli.sim",
    "cluster.cli.study",
    "cluster.cli.terminal",
    "cluster.files.datacenter",
    "cluster.tools.fault_forecast",
    "cluster.tools.observe",
    "cluster.tools.remedies",
    "cluster.tools.survey",
)

gc.disable()
for name in MODULES:
    import_module(name)
for name in PACKAGES:
    for module in walk_packages(import_module(name).__path__, f"{name}."):
        import_module(module.name)
gc.freeze()  # or each process would search these objects for garbage, and so copy their pages
gc.enable()
