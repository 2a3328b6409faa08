"""Connection of the recorder to the parts of an agent."""

from __future__ import annotations

from cluster.roles.agent.black_boxes.recorder import Recorder
from cluster.roles.agent.black_boxes.service import HostBlackBoxes
from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.runtime.black_box_files import BlackBoxFiles


def build(
    core: AgentCore, files: BlackBoxFiles, copies: VmCopies, renewals: LeaseRenewals
) -> Recorder:
    """Record the hosts of the agent from now on."""
    recorder = Recorder(
        host_group=core.host_group,
        copies=copies,
        arrays=core.surroundings.arrays,
        tick_s=core.tick_s,
        files=files,
        clock=core.clock,
    )
    core.host_group.sample_with(recorder.note_views)
    renewals.on_request.follow(recorder.add_to_renewal)
    renewals.on_applied.follow(recorder.note_renewed)
    core.connectivity.on_vrm_answer.follow(recorder.note_vrm_answer)
    core.connectivity.on_peer_answer.follow(recorder.note_peer_answer)
    core.notices.on_notice.follow(recorder.note_notice)
    core.background.on_error.follow(recorder.note_error)
    core.background.on_fatal_error.follow(recorder.note_end)
    core.services.serve(HostBlackBoxes(core.host_group, recorder, files, core.clock))
    core.services.show(recorder)
    files.follow(recorder)
    return recorder
