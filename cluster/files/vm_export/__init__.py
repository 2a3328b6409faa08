"""Files of exported VMs; ``docs/features/vms.md`` describes the format.

An exported VM is kept outside any datacenter, and may be imported by a later version or after the
file was damaged. So the format has a checksum, and ``reader`` checks a whole file before the VRM
gets any of it. Start with ``archive``. The VRM's side is ``cluster.roles.vrm.export_import``.
"""

from cluster.files.vm_export.reader import ExportFile
from cluster.files.vm_export.writer import ExportWriter

__all__ = ["ExportFile", "ExportWriter"]
