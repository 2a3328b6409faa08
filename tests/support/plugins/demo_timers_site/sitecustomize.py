"""With this folder on PYTHONPATH, a file without ``platform`` has the demo timers.

The schema is changed when it is imported, so that a process imports nothing more than usual.
"""

import sys
from importlib.machinery import PathFinder, SourceFileLoader


class _Loader(SourceFileLoader):
    def exec_module(self, module):
        super().exec_module(module)
        module.DatacenterFile.platform = "none"


class _Finder:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name != "cluster.files.datacenter.schema.schema":
            return None
        spec = PathFinder.find_spec(name, path)
        spec.loader = _Loader(name, spec.origin)
        return spec


sys.meta_path.insert(0, _Finder)
