"""Files of exported VMs; ``docs/exports.md`` describes the format."""

from cluster.files.vm_export.reader import ExportFile
from cluster.files.vm_export.writer import ExportWriter

__all__ = ["ExportFile", "ExportWriter"]
