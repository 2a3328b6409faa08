"""All that ``from cluster import …`` offers. It is a released interface."""

# ruff: noqa: F403

from cluster.api.datacenter import *
from cluster.api.errors import *
from cluster.api.handles.datastores import *
from cluster.api.handles.fault_tolerance import *
from cluster.api.handles.faults import *
from cluster.api.handles.forecasts import *
from cluster.api.handles.handle import *
from cluster.api.handles.hosts import *
from cluster.api.handles.migrations import *
from cluster.api.handles.records import *
from cluster.api.handles.reservations import *
from cluster.api.handles.tasks import *
from cluster.api.handles.templates import *
from cluster.api.handles.vm_details import *
from cluster.api.handles.vm_exports import *
from cluster.api.handles.vm_life_cycle import *
from cluster.api.handles.vm_settings import *
from cluster.api.handles.vm_snapshots import *
from cluster.api.handles.vms import *
from cluster.api.handles.volume_details import *
from cluster.api.handles.volume_snapshots import *
from cluster.api.handles.volumes import *
from cluster.api.sources import *
from cluster.api.values import *
