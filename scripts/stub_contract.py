"""Contract for ``lint-imports``, whose own wildcards cannot match the end of a module's name."""

from __future__ import annotations

from grimp import ImportGraph
from importlinter import Contract, ContractCheck, fields, output


class WithoutStubs(Contract):
    """No module in ``source_modules`` imports a generated gRPC stub itself."""

    source_modules = fields.SetField(subfield=fields.ModuleField())

    def check(self, graph: ImportGraph, verbose: bool, **_: object) -> ContractCheck:
        sources = [each.name for each in self.source_modules]  # type: ignore[attr-defined]
        found = sorted(
            f"{module} -> {imported}"
            for source in sources
            for module in {source, *graph.find_descendants(source)}
            for imported in graph.find_modules_directly_imported_by(module)
            if imported.endswith("_pb2_grpc")
        )
        return ContractCheck(kept=not found, metadata={"imports": found})

    def render_broken_contract(self, check: ContractCheck) -> None:
        for line in check.metadata["imports"]:
            output.print_error(f"{line}; call an operation of cluster.api.operations")
