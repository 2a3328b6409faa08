"""Second site of a datacenter file."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from cluster.files.datacenter.expansion.service_expansion import patterns
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter.schema.site_schema import SecondSite, SiteGroup
from fusion.availability import sites as spec
from fusion.availability.guest_clusters.spec import without_guest_clusters
from fusion.settings.traffic import Traffic
from fusion.spec import Datacenter
from fusion.storage.used_data import with_present_data

#: Returns the datacenter of a file, and whether that names a second site too.
SiteLoader = Callable[[str], tuple[Datacenter, bool]]


def with_second_site(
    first: Datacenter,
    site: SecondSite,
    groups: Sequence[SiteGroup],
    folder: Path,
    load: SiteLoader,
) -> Datacenter:
    """Return ``first`` with its second site, whose file is searched for in ``folder``.

    Raises ``DatacenterFileError`` with all mistakes in that file.
    """
    if site.file is None:
        second = _equal_site(first, site.name or "")
    else:
        beside = folder / site.file
        second, has_further_site = _loaded(str(beside) if beside.is_file() else site.file, load)
        if second.name == first.name:
            raise DatacenterFileError(
                [
                    f"second_site.file: {site.file} is also named {first.name}; rename one of the "
                    "sites with the datacenter key"
                ]
            )
        if has_further_site:
            raise DatacenterFileError(
                [
                    f"second_site.file: {site.file} has its own second site; remove second_site "
                    "from that file"
                ]
            )
    if second.programs is not None:
        raise DatacenterFileError(
            [
                f"second_site.file: {site.file} has programs or probes, which only the first site "
                "can have"
            ]
        )
    line = spec.LineSpec(site.delay, site.bandwidth, site.loss)
    return replace(
        first,
        second_site=spec.SecondSite(second, line),
        site_groups=tuple(
            spec.SiteGroup(
                group.name,
                tuple(patterns(group.vms)),
                group.every,
                tuple(group.order),
                tuple(group.port_groups.items()),
            )
            for group in groups
        ),
    )


def _loaded(source: str, load: SiteLoader) -> tuple[Datacenter, bool]:
    try:
        return load(source)
    except DatacenterFileError as error:
        key = "second_site.file: "
        located = {key + mistake: message for mistake, message in error.located.items()}
        raise DatacenterFileError((key + each for each in error.mistakes), located) from None


def _equal_site(first: Datacenter, name: str) -> Datacenter:
    """Return a datacenter with the hosts and arrays of ``first``, and no VMs or their data."""
    vms_gone = with_present_data(replace(first, vms=()), first)
    arrays = (
        replace(
            it, datastores=tuple(replace(each, is_full_at_launch=False) for each in it.datastores)
        )
        for it in vms_gone.arrays
    )
    first = replace(first, arrays=tuple(arrays))
    first = first.with_pools({key: replace(it, controllers=()) for key, it in first.pools.items()})
    manager = replace(first.manager, vms=())
    first = replace(without_guest_clusters(first), programs=None, manager=manager)
    return replace(
        first, name=name, vms=(), clients=(), services=(), traffic=Traffic(), faults=None, notes=()
    )
