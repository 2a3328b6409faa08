"""Answers about storage pools, which are datastores, and their volumes."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.frontends.libvirt.answers.lists import listed, passes
from cluster.frontends.libvirt.answers.networks import GROUPS, LASTING, Named
from cluster.frontends.libvirt.documents import resources as documents
from cluster.frontends.libvirt.documents.new_volumes import wanted_volume
from cluster.frontends.libvirt.machines import Host, Pool, Volume
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError, no_volume
from cluster.frontends.libvirt.uuids import uuid_text

#: Pool, name and key of a volume, as messages have them.
VolumeKey = tuple[str, str, str]

_POOL_RUNNING = 2

#: Bit of the type of all pools, and those of all types.
_DIRECTORY, _TYPES = 0x40, 0xFFFC0


def _key(pool: Pool, volume: Volume) -> VolumeKey:
    return pool.name, volume.name, volume.path


class StorageAnswers:
    def __init__(self, host: Host) -> None:
        self._host = host

    async def _first(self, fits: Callable[[Pool], bool], wanted: str) -> Pool:
        for pool in await self._host.pools():
            if fits(pool):
                return pool
        raise LibvirtError(Code.NO_POOL, f"Storage pool not found: no storage pool {wanted}")

    async def _known(self, named: Named) -> Pool:
        return await self._first(lambda pool: pool.uuid == named[1], repr(named[0]))

    async def _volume(
        self, fits: Callable[[Pool, Volume], bool], wanted: str
    ) -> tuple[Pool, Volume]:
        for pool in await self._host.pools():
            for volume in pool.volumes:
                if fits(pool, volume):
                    return pool, volume
        raise no_volume(wanted)

    async def _known_volume(self, key: VolumeKey) -> tuple[Pool, Volume]:
        return await self._volume(lambda _, volume: volume.path == key[2], repr(key[1]))

    async def connect_list_all_storage_pools(
        self, wanted: int, flags: int
    ) -> tuple[Sequence[Named], int]:
        selected = passes(LASTING | _DIRECTORY, flags, (*GROUPS, _TYPES))
        pools = await self._host.pools() if selected else ()
        return listed([(pool.name, pool.uuid) for pool in pools], wanted)

    async def connect_num_of_storage_pools(self) -> int:
        return len(await self._host.pools())

    async def connect_list_storage_pools(self, most: int) -> list[str]:
        return [pool.name for pool in await self._host.pools()][: max(most, 0)]

    async def storage_pool_lookup_by_name(self, name: str) -> Named:
        pool = await self._first(lambda each: each.name == name, repr(name))
        return pool.name, pool.uuid

    async def storage_pool_lookup_by_uuid(self, uuid: bytes) -> Named:
        pool = await self._first(lambda each: each.uuid == uuid, uuid_text(uuid))
        return pool.name, pool.uuid

    async def storage_pool_lookup_by_volume(self, key: VolumeKey) -> Named:
        return await self.storage_pool_lookup_by_name(key[0])

    async def storage_pool_refresh(self, pool: Named, flags: int) -> None:
        await self._known(pool)

    async def storage_pool_get_info(self, named: Named) -> tuple[int, int, int, int]:
        pool = await self._known(named)
        return _POOL_RUNNING, pool.bytes, pool.allocated_bytes, pool.bytes - pool.allocated_bytes

    async def storage_pool_get_xml_desc(self, named: Named, flags: int) -> str:
        return documents.pool(await self._known(named))

    async def _yes(self, named: Named) -> int:
        await self._known(named)
        return 1

    storage_pool_is_active = storage_pool_is_persistent = storage_pool_get_autostart = _yes

    async def storage_pool_num_of_volumes(self, named: Named) -> int:
        return len((await self._known(named)).volumes)

    async def storage_pool_list_volumes(self, named: Named, most: int) -> list[str]:
        return [volume.name for volume in (await self._known(named)).volumes][: max(most, 0)]

    async def storage_pool_list_all_volumes(
        self, named: Named, wanted: int, flags: int
    ) -> tuple[Sequence[VolumeKey], int]:
        pool = await self._known(named)
        return listed([_key(pool, volume) for volume in pool.volumes], wanted)

    async def storage_vol_lookup_by_name(self, named: Named, name: str) -> VolumeKey:
        pool = await self._known(named)
        for volume in pool.volumes:
            if volume.name == name:
                return _key(pool, volume)
        raise no_volume(repr(name))

    async def storage_vol_lookup_by_key(self, path: str) -> VolumeKey:
        return _key(*await self._volume(lambda _, volume: volume.path == path, repr(path)))

    storage_vol_lookup_by_path = storage_vol_lookup_by_key

    async def storage_vol_get_info(self, key: VolumeKey) -> tuple[int, int, int]:
        _, volume = await self._known_volume(key)
        return 0, volume.bytes, volume.allocated_bytes

    async def storage_vol_get_xml_desc(self, key: VolumeKey, flags: int) -> str:
        every = {each.path: each for pool in await self._host.pools() for each in pool.volumes}
        if key[2] not in every:
            raise no_volume(repr(key[1]))
        return documents.volume(every[key[2]], every.get(every[key[2]].backing))

    async def storage_vol_get_path(self, key: VolumeKey) -> str:
        return (await self._known_volume(key))[1].path

    # Orders to the manager

    async def storage_vol_create_xml(self, named: Named, xml: str, flags: int) -> VolumeKey:
        pool = await self._known(named)
        return _key(pool, await self._host.create_volume(pool, wanted_volume(xml)))

    async def storage_vol_delete(self, key: VolumeKey, flags: int) -> None:
        await self._host.delete_volume(*await self._known_volume(key))

    async def storage_vol_upload(
        self, key: VolumeKey, offset: int, length: int, flags: int
    ) -> None:
        """Accept a stream of data, which nobody keeps: no guest reads what its volumes contain."""
        _, volume = await self._known_volume(key)
        if offset + length > volume.bytes:
            raise LibvirtError(
                Code.INVALID_ARGUMENT, f"invalid argument: {volume.name} has {volume.bytes} bytes"
            )
