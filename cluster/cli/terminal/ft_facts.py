"""Fault tolerance as lines of ``vm show`` and ``host show``."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from fusion.units import format_duration, format_percent, format_rate


def vm_ft_facts(vm: str, pair: Row | None) -> dict[str, str]:
    """Return the lines of ``vm show`` for a VM with this ``pair``, or without one."""
    if pair is None:
        return {"FT": f"off; turn it on with 'fusion vm protect {vm}'"}
    facts = {
        "FT": _protection(pair),
        "FT checkpoints": _checkpoints(pair),
        "FT heartbeat": _heartbeat(pair),
    }
    if pair["checkpoints"]:
        facts["FT overhead"] = _overhead(pair)
    if pair["takeovers"]:
        facts["FT takeovers"] = f"{pair['takeovers']}; see 'fusion failover list'"
    return facts


def host_ft_facts(pairs: Row) -> dict[str, str]:
    """Return the lines of ``host show``; there are none for a host without FT VMs or standbys."""
    facts = {
        "FT primaries": [f"{it['vm_name']}: {_protection(it)}" for it in pairs["ft_primaries"]],
        "FT standbys": [_standby(pair) for pair in pairs["ft_standbys"]],
    }
    return {name: "\n".join(lines) for name, lines in facts.items() if lines}


def _protection(pair: Row) -> str:
    """Return whether the VM is protected, and why not."""
    standby = pair["standby"]
    if standby is None:
        return f"unprotected: {pair['reason'] or 'waiting for a standby'}"
    match pair["state"]:
        case "protected":
            return f"protected by a standby on {standby}"
        case "copying":
            return f"not protected yet: copying its memory to the standby on {standby}"
        case "changing":
            return f"changing: storage is deciding whether {pair['primary']} or {standby} runs it"
        case _:  # a VRM that has just started has yet to ask the primary
            return f"has a standby on {standby}; waiting for a report from {pair['primary']}"


def _standby(pair: Row) -> str:
    state = "in sync" if pair["state"] == "protected" else pair["state"]
    return f"{pair['vm_name']}: primary on {pair['primary'] or 'no host'}, {state}"


def _checkpoints(pair: Row) -> str:
    # A guest without output needs no checkpoints, so the count can stand still.
    interval = format_duration(pair["interval_s"] or pair["settings"]["interval_s"])
    sent = f"{pair['checkpoints']:,} sent" if pair["checkpoints"] else "none reported"
    return f"every {interval} while the guest has output; {sent}"


def _heartbeat(pair: Row) -> str:
    timeout = f"takeover after {format_duration(pair['settings']['timeout_s'])} without a heartbeat"
    age_s = pair["heartbeat_age_s"]
    if age_s is not None:
        return f"{format_duration(age_s)} ago; {timeout}"
    return f"{'unknown' if pair['state'] == 'protected' else 'none'}; {timeout}"


def _overhead(pair: Row) -> str:
    return (
        f"{format_duration(pair['latency_s'])} response delay, "
        f"{format_percent(pair['slowdown'])} slowdown, "
        f"{format_rate(8 * pair['wire_bytes_s'])} traffic"
    )
