"""All that ``from cluster import …`` offers. It is a released interface."""

# ruff: noqa: F403

from cluster.api.datacenter import *
from cluster.api.errors import *
from cluster.api.handles.faults import *
from cluster.api.handles.forecasts import *
from cluster.api.handles.handle import *
from cluster.api.handles.hosts import *
from cluster.api.handles.records import *
from cluster.api.handles.tasks import *
from cluster.api.handles.vms import *
from cluster.api.sources import *
from cluster.api.values import *
