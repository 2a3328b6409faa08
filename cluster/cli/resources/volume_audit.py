"""``volume audit``: the volumes that the VRM has stored, against those of arrays and hosts."""

from __future__ import annotations

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditStub
from fusion.units import format_count

_FIELDS = ("party", "vm", "volume", "aspect", "stored", "found")

#: Most changing VMs and volumes that are named; JSON has all.
_NAMED = 5


def audit_volumes(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Compare attachments, sizes, limits and swap files at the VRM, arrays and hosts.

    The exit code is 1 if they differ, or if a party does not answer.
    """

    async def question(client: RemoteConnection) -> pb.AuditVolumesAnswer:
        stub = VolumeAuditStub(client.channel)
        return await client.call(stub.AuditVolumes, pb.AuditVolumesQuery())

    answer = ask(datacenter, question)
    agrees = not (answer.differences or answer.silent)
    if json:
        output.document(
            {
                "agrees": agrees,
                "volumes": answer.volumes,
                "hosts": answer.hosts,
                "arrays": answer.arrays,
                "differences": [
                    {name: getattr(each, name) or None for name in _FIELDS}
                    for each in answer.differences
                ],
                "silent": [{"party": each.party, "reason": each.reason} for each in answer.silent],
                "changing": list(answer.changing),
            }
        )
    else:
        _show(answer)
    if not agrees:
        raise typer.Exit(1)


def _show(answer: pb.AuditVolumesAnswer) -> None:
    found = answer.differences
    if found:
        columns = [
            Column(name.upper(), [getattr(each, name) or "-" for each in found]) for name in _FIELDS
        ]
        tables.show(output.console(), columns, "")
    for each in answer.silent:
        print(f"Not compared with {each.party}: {each.reason}.")
    if answer.changing:
        more = len(answer.changing) - _NAMED
        names = ", ".join(answer.changing[:_NAMED]) + (f" and {more} more" if more > 0 else "")
        print(f"Left out, since a change is under way: {names}.")
    print(
        f"{_count(answer.volumes, 'volume')} compared with {_count(answer.arrays, 'array')} and "
        f"{_count(answer.hosts, 'host')}: {_count(len(found), 'difference')}."
    )


def _count(number: int, noun: str) -> str:
    return format_count(number, noun) if number else f"no {noun}s"
