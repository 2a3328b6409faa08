"""Connection of the recorder to the parts of an agent."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.agent.black_boxes.recorder import Recorder
from cluster.roles.agent.black_boxes.service import HostBlackBoxes
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.connectivity import Connectivity
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import NoticeQueue
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.rpc.services import Services
from cluster.runtime.black_box_files import BlackBoxFiles
from cluster.runtime.clock import Clock


def build(
    files: BlackBoxFiles,
    host_group: HostGroup,
    *,
    copies: VmCopies,
    renewals: LeaseRenewals,
    connectivity: Connectivity,
    notices: NoticeQueue,
    background: Background,
    services: Services,
    arrays: Sequence[str],
    tick_s: float,
    clock: Clock,
) -> None:
    """Record the hosts of ``host_group`` from now on."""
    recorder = Recorder(
        host_group=host_group, copies=copies, arrays=arrays, tick_s=tick_s, files=files, clock=clock
    )
    host_group.sample_with(recorder.note_views)
    renewals.on_request.follow(recorder.add_to_renewal)
    renewals.on_applied.follow(recorder.note_renewed)
    connectivity.on_vrm_answer.follow(recorder.note_vrm_answer)
    connectivity.on_peer_answer.follow(recorder.note_peer_answer)
    notices.on_notice.follow(recorder.note_notice)
    background.on_error.follow(recorder.note_error)
    background.on_fatal_error.follow(recorder.note_end)
    services.serve(HostBlackBoxes(host_group, recorder, files, clock))
    services.show(recorder)
    files.follow(recorder)
