"""Saved states of simulated worlds, and worlds that resume a state of either world."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from cluster.files.guest_record import RECORD_FILE, read_record_text, record_to_text, resumed_record
from cluster.files.saved_states.folder import read_state, store_file, write_state
from cluster.files.saved_states.manifest import LaunchInputs, Moment
from cluster.programs.data.saved import save_data
from cluster.roles.active_standby.term_store import TermStore
from cluster.roles.resume.catalog import stores_of
from cluster.roles.resume.preparation import check_single_site, prepare_resume
from cluster.runtime.incarnations import Incarnations
from cluster.runtime.parties import GATEWAY
from cluster.runtime.stores import Stores
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from cluster.simulated.world.world import SimulatedWorld
from cluster.system.file_names import check_file_names
from fusion.hosts.automatic_packing import unpacked
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class WorldState:
    """A saved state in memory, with the content of each store by its name."""

    datacenter: Datacenter
    moment: Moment
    images: Mapping[str, bytes]
    guest_record: str = ""  # as text; older states have none

    @staticmethod
    def of(world: SimulatedWorld) -> WorldState:
        """Return the present state of ``world``. Raises ``Refused`` if it has a second site."""
        check_single_site(world.datacenter)
        disk = MemoryDisk()
        store_power(world, SimulatedStores(disk))
        _store_clients(world, disk)
        images = {
            name: disk.images.get(name) or world.image(*_place_of(name))
            for name in stores_of(world.datacenter)
        }
        written = {name: image for name, image in images.items() if image}
        guest_record = record_to_text(world.guests.record)
        return WorldState(world.datacenter, Moment(world.loop.now_s), written, guest_record)

    @staticmethod
    def read(folder: Path) -> WorldState:
        """Return the state in ``folder``. Raises ``Refused`` if it is damaged or newer."""
        state = read_state(folder)
        images = {name: store_file(folder, name).read_bytes() for name in state.manifest.stores}
        return WorldState(state.datacenter, state.manifest.moment, images, read_record_text(folder))

    def write(self, folder: Path, run_folder: Path | None = None) -> None:
        """Write it to ``folder``, with the folders of a run's programs.

        Raises ``Unwritten``, and ``Refused`` if this system would confuse its files.
        """

        def copy_stores(draft: Path) -> Moment:
            for name, image in self.images.items():
                store_file(draft, name).parent.mkdir(exist_ok=True)
                store_file(draft, name).write_bytes(image)
            (draft / RECORD_FILE).write_text(self.guest_record, encoding="utf-8")
            if run_folder is not None:
                save_data(run_folder, draft)
            return self.moment

        check_file_names(folder, ((f"store {name}", f"{name}.sqlite") for name in self.images))
        write_state(folder, self.datacenter, LaunchInputs(), copy_stores)

    def resume(self, seed: int, *, boots: int = 0) -> SimulatedWorld:
        """Return a world that continues this state once it is launched. Raises ``FusionError``.

        Its machines have restarted ``boots`` times.
        """
        disk = MemoryDisk()
        disk.boots = boots
        disk.images.update(self.images)
        stores = SimulatedStores(disk)
        resume = prepare_resume(
            self.datacenter,
            stores,
            at_s=self.moment.at_s,
            origin="a saved state",
            complete=self.moment.complete,
            boot=stores.boot,
        )
        world = SimulatedWorld(unpacked(resume.datacenter), seed)
        world.resume_at(resume.at_s, resumed_record(self.guest_record, resume.at_s))
        for name, image in disk.images.items():
            party, store = _place_of(name)
            world.disk(party).images[store], world.disk(party).boots = image, boots
        restore_power(world, stores)
        return world


def store_power(world: SimulatedWorld, stores: Stores) -> None:
    """Write the records that a live launcher keeps: those of power control and of the witness."""
    with closing(Incarnations.open(stores)) as power:
        power.end_all(world.supply.incarnations)
    with closing(TermStore.open(stores)) as terms:
        for pair, term in world.witness.terms.items():
            terms.write(pair, term)


def restore_power(world: SimulatedWorld, stores: Stores) -> None:
    """Give a ``world`` that is not launched yet the records that ``store_power`` writes."""
    with closing(Incarnations.open(stores)) as power, closing(TermStore.open(stores)) as terms:
        world.supply.incarnations.update(power.all())
        world.witness.terms.update(terms.read())


def _store_clients(world: SimulatedWorld, disk: MemoryDisk) -> None:
    """Give ``disk`` the gateway's store with all that its clients show now."""
    process, facts = world.gateway_process, world.gateway and world.gateway.facts
    if facts and process and process.alive and not process.party.frozen:
        disk.replace(GATEWAY, world.image(*_place_of(GATEWAY)))
        with closing(disk.open(GATEWAY)) as copy:
            facts.complete_copy(copy)


def _place_of(name: str) -> tuple[str, str]:
    """Return the party that has a store, and the name of the store there."""
    party, _, store = name.partition("/")
    return party, store or party
