"""Contract for ``lint-imports`` that takes its exceptions from the list of the parts for Linux."""

from __future__ import annotations

from grimp import ImportGraph
from importlinter import Contract, ContractCheck, fields, output

from scripts.check_systems import LAYER, is_within, linux_only


class SystemModules(Contract):
    """Only the lowest layer and the parts for Linux import one of ``modules``."""

    modules = fields.SetField(subfield=fields.StringField())

    def check(self, graph: ImportGraph, verbose: bool, **_: object) -> ContractCheck:
        allowed = [LAYER, *linux_only()]
        found = sorted(
            f"{importer} -> {module}; call a function of {LAYER}"
            for module in graph.modules.intersection(self.modules)  # type: ignore[arg-type]
            for importer in graph.find_modules_that_directly_import(module)
            if not is_within(importer, allowed)
        )
        found += [f"{each} does not exist" for each in allowed if each not in graph.modules]
        return ContractCheck(kept=not found, metadata={"problems": found})

    def render_broken_contract(self, check: ContractCheck) -> None:
        for line in check.metadata["problems"]:
            output.print_error(line)
