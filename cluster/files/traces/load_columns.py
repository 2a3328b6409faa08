"""Columns of a table of loads: the loads of VMs in several units, and the sizes of the VMs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from cluster.files import tables
from cluster.files.traces.quantities import CORES, MHZ, PERCENT, quantity, title_of, unit_of_load
from fusion.base.plausible import CORE, GUEST_MEMORY
from fusion.errors import InvalidInput

TIMES = frozenset({"time", "timestamp", "date", "datetime"})
DAY, CLOCK = "date", "time"
VM = "vm"
SIZES = VCPUS, CORE_MHZ, MEMORY = "vcpus", "mhz", "memory"

#: Other names of a column, beside that of the loads.
_OTHERS = {
    **dict.fromkeys(("vm name", "vmname", "vm id", "vmid", "virtual machine", "name"), VM),
    **dict.fromkeys(("machine", "server", "instance", "entity"), VM),
    **dict.fromkeys(("vcpu", "cpus", "cores", "cpu cores", "num cpu", "cpu count"), VCPUS),
    **dict.fromkeys(("vcpu count", "num vcpus", "number of vcpus"), VCPUS),
    **dict.fromkeys(("cpu speed", "core speed", "speed"), CORE_MHZ),
    **dict.fromkeys(("ram", "memory size", "memory provisioned"), MEMORY),
}
#: Titles that count only with a unit: without one, they can be loads or numbers.
_WITH_UNIT = {"mem": MEMORY, "core": CORE_MHZ}

#: Columns that tell VMs of the same name apart.
_APART = frozenset(
    {
        *(
            "host",
            "node",
            "esx host",
            "cluster",
            "datacenter",
            "data center",
            "vcenter",
            "site",
            "region",
            "zone",
            "folder",
        ),
        *("vm id", "vmid", "uuid", "vm uuid", "instance", "metric", "metricid", "metric id"),
    }
)
_LOADS = re.compile(r"cpu(?: (?:usage|used|load|demand|util|utili[sz]ation))?")


_MOST_VCPUS = 4096


class LoadColumn(NamedTuple):
    """Column with loads of ``vm``, or of the VMs that another column names.

    ``factor`` converts them to a unit of ``kind``: per cent, MHz or cores.
    """

    vm: str
    column: int
    kind: Mapping[str, float] = PERCENT
    factor: float = 1.0


class Columns:
    """Columns of the table ``source`` with the loads of one VM, which is called ``name``, or of
    several.

    Raises ``InvalidInput`` for units that are not known, and for a table without loads.
    """

    def __init__(self, header: tables.Header, source: str, name: str) -> None:
        self._header, self._source = header, source
        names = _names(header)
        self.time = next(place for place, each in enumerate(names) if each in TIMES)
        self.clock = None  # the time of a day, where another column has the day
        if DAY in names and CLOCK in names:
            self.time, self.clock = names.index(DAY), names.index(CLOCK)
        loads = [place for place, each in enumerate(names) if _LOADS.fullmatch(each)]
        if loads:  # else, other names are those of VMs
            known = frozenset(names)
            names = [
                each if _OTHERS.get(each) in known else _OTHERS.get(each, each) for each in names
            ]
        self.vm = names.index(VM) if VM in names else None
        self._sizes = {key: names.index(key) for key in SIZES if key in names}
        self.apart = [
            place
            for place, each in enumerate(header.names)
            if each.replace("_", " ") in _APART and place != self.vm
        ]
        found = [self._load(name, place) for place in loads]
        kinds = PERCENT, MHZ, CORES
        found.sort(key=lambda load: next(at for at, kind in enumerate(kinds) if load.kind is kind))
        self.loads = found[:1] or self._of_vms()
        if len(self.loads) == 1:  # its title is that of a metric, such as "value"
            self.loads = [self.loads[0]._replace(vm=name)]

    def _load(self, vm: str, column: int) -> LoadColumn:
        written = title_of(self._header.names[column]).unit
        unit = unit_of_load(written)
        if unit is None:
            raise InvalidInput(
                f"{self._place(column)}: unknown unit {written!r}; use percent, MHz or cores"
            )
        return LoadColumn(vm, column, *unit)

    def _of_vms(self) -> list[LoadColumn]:
        """Return the columns of a table with one for each VM, which has its name."""
        if self.vm is not None or self._sizes:
            column = next(iter(self._sizes.values())) if self.vm is None else self.vm
            raise InvalidInput(
                f"{self._place(column)}: there is no cpu column to go with it; rename the load "
                "column to cpu"
            )
        found: dict[str, LoadColumn] = {}
        for column, written in enumerate(self._header.written):
            vm = written.strip()
            if column in (self.time, self.clock) or not vm:
                continue
            title = title_of(vm)
            unit = unit_of_load(title.unit.casefold()) if vm[-1] in "])%" else None
            if unit is not None and unit[0] is not PERCENT:
                raise InvalidInput(
                    f"{self._place(column)}: use percent, or one row per reading with the columns "
                    "time, vm, cpu [MHz], vcpus and mhz"
                )
            load = LoadColumn(vm, column) if unit is None else LoadColumn(title.name, column, *unit)
            if load.vm in found:
                raise InvalidInput(
                    f"{self._place(column)}: VM {load.vm!r} already has a column; delete or "
                    "rename one of them"
                )
            found[load.vm] = load
        if not found:
            raise InvalidInput(
                f"{self._place(self.time)}: there is no cpu column to go with it; add one"
            )
        return list(found.values())

    def size(self, row: Sequence[str], line: int) -> dict[str, float]:
        """Return the vCPUs, MHz and bytes of memory in ``row``, as far as it has them."""
        found = {}
        for key, column in self._sizes.items():
            cell = row[column].strip() if column < len(row) else ""
            if cell.casefold() in tables.MISSING:
                continue
            if key == VCPUS:
                vcpus = tables.cell_number(row, column, self._source, line, self._header)
                if not 0 <= vcpus == round(vcpus) <= _MOST_VCPUS:
                    raise InvalidInput(
                        f"{self._place(column, line)}: {cell!r} is not a number of vCPUs; use a "
                        f"whole number up to {_MOST_VCPUS}"
                    )
                found[key] = vcpus
                continue
            known, usual = (CORE, "MHz") if key == CORE_MHZ else (GUEST_MEMORY, "")
            unit = title_of(self._header.names[column]).unit or usual
            try:
                found[key] = quantity(
                    cell, unit, known, commas_separate=self._header.delimiter == ","
                )
            except InvalidInput as error:
                raise InvalidInput(f"{self._place(column, line)}: {error}") from None
        return found

    def labels(self, row: Sequence[str]) -> tuple[str, ...]:
        """Return the cells of ``row`` that tell VMs of one name apart."""
        return tuple(row[place] for place in self.apart if place < len(row))

    def check_name(self, vm: str, line: int) -> None:
        """Raise ``InvalidInput`` if the name of a VM is missing."""
        if not vm:
            raise InvalidInput(f"{self.place_of_name(line)}: empty; enter the VM's name")

    def place_of_name(self, line: int) -> str:
        """Return the place of the name of a VM, for messages."""
        return self._place(self.vm or 0, line)

    def percent_of_one(self, load: LoadColumn, size: Mapping[str, float], line: int) -> float:
        """Return the load in per cent that one unit of ``load`` is for a VM of this ``size``."""
        if load.kind is PERCENT:
            return load.factor
        needed = (VCPUS,) if load.kind is CORES else (VCPUS, CORE_MHZ)
        missing = [key for key in needed if not size.get(key)]
        if missing:
            raise InvalidInput(
                f"{self._place(load.column, line)}: this unit needs the VM's size; add "
                f"{' and '.join(missing)} as columns, or use percent"
            )
        whole = size[VCPUS] * (1.0 if load.kind is CORES else size[CORE_MHZ])
        return 100 * load.factor / whole

    def _place(self, column: int, line: int | None = None) -> str:
        line = self._header.line if line is None else line
        return tables.place_of(self._source, line, self._header, column)


def _names(header: tables.Header) -> list[str]:
    """Return the names of columns without their units."""
    found = []
    for written in header.names:
        name, unit = title_of(written)
        name = name.replace("_", " ")
        if unit in PERCENT and name in (MEMORY, *_WITH_UNIT) and unit:
            name = written  # a load of the memory, and no size
        found.append(_WITH_UNIT.get(name, name) if unit else name)
    return found
