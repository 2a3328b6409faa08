"""Custom policies: Python files whose policies replace built-in ones.

A reference has the form ``path.py:Name``. ``Name`` is a class, instantiated without arguments at
every start of the VRM, or a function with the parameters of its method; see
``fusion.policy.placement.PlacementPolicy`` and ``fusion.policy.balancing.policies``. The file is
loaded as a single module: it can import installed packages, but not files beside it. Other files
beside it are its models, if their names are in it.
"""

from __future__ import annotations

import ast
import hashlib
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, redirect_stdout
from dataclasses import dataclass, replace
from pathlib import Path
from types import CodeType, ModuleType
from typing import cast

from cluster.runtime.embedding import is_embedded
from cluster.runtime.policies import POLICY_MODULE
from cluster.runtime.policies.files import exists, expanded, located, models_of, text_of
from cluster.runtime.policies.time_limit import Patience
from cluster.system.file_names import backslash_hint, check_accessible
from fusion.agents.policies import ConsolidationAgent, PlacementAgent, PowerManagementAgent
from fusion.errors import InvalidInput
from fusion.policy.balancing.agents import Planner, PlanningAgent
from fusion.policy.balancing.custom import METHODS, CustomPolicy
from fusion.policy.balancing.state import ClusterState
from fusion.policy.placement import (
    POLICIES,
    Decision,
    HostsSnapshot,
    PlaceFunction,
    PlacementPolicy,
    PlacementRequest,
)
from fusion.policy.supervised import FAILURES, Supervised, in_one_line
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec, Datacenter, Placement

_BASES = PlacementAgent, ConsolidationAgent, PowerManagementAgent
_AGENTS = frozenset(each.__name__ for each in _BASES)


@dataclass(frozen=True, slots=True)
class PolicySource:
    """A policy as it was read: ``code`` is compiled from exactly the bytes of ``sha256``.

    ``models`` are paths relative to its folder.
    """

    path: Path
    name: str
    sha256: str
    code: CodeType
    text: bytes
    models: tuple[Path, ...] = ()
    #: Packaged policy that decides where an agent fails.
    built_in: Placement = Placement.BALANCE

    @property
    def title(self) -> str:
        """Name of the policy in messages."""
        return f"{self.path.name}:{self.name}"

    @property
    def has_agents(self) -> bool:
        """Whether the file defines agents, whose libraries and models take time to load."""
        return not _AGENTS.isdisjoint(self.code.co_names)

    def contents(self) -> Iterator[tuple[Path, bytes]]:
        """Yield the file and its models, by their paths relative to its folder."""
        yield Path(self.path.name), self.text
        for model in self.models:
            yield model, (located(self.path).parent / model).read_bytes()

    def make(self) -> PlacementPolicy:
        """Run the file and return its policy for placement. Raises ``InvalidInput`` where that
        fails.
        """
        placement, _ = self.make_for_cluster()
        if placement is None:
            raise InvalidInput(
                f"policy {self.title}: {self.name} makes plans but doesn't place VMs"
            )
        return placement

    def make_for_cluster(self) -> tuple[PlacementPolicy | None, PlanningAgent | None]:
        """Run the file and return what decides for a cluster: a policy for placement, an agent that
        plans, or one that does both. Raises ``InvalidInput`` where that fails.
        """
        policy = self.make_object()
        planner, patience = None, Patience()
        if callable(getattr(policy, "changes", None)):
            adapted_planner = _AdaptedPlanner(cast("Planner", policy), patience)
            planner = PlanningAgent(self.title, adapted_planner, self._explained)
        place = getattr(policy, "place", None if planner else policy)
        if place is None:
            return None, planner
        if not callable(place):
            raise InvalidInput(
                f"policy {self.title}: {self.name} has no method place(request, hosts); add one, "
                "or specify a function"
            )
        built_in = POLICIES[self.built_in] if isinstance(policy, PlacementAgent) else None
        adapted = _Adapted(place, patience)
        return Supervised(self.title, adapted, self._explained, built_in=built_in), planner

    def _explained(self, error: BaseException) -> str:
        return explained(error, self.path)

    def make_for_planner(self) -> CustomPolicy:
        """Run the file and return its policy for balancing. Raises ``InvalidInput`` where that
        fails.
        """
        return CustomPolicy(self.title, self.make_object(), self._explained)

    def make_object(self) -> object:
        """Run the file and return the object of the name, or an instance of the class."""
        module = ModuleType(f"{POLICY_MODULE}{self.sha256[:16]}")
        module.__file__ = str(located(self.path))
        sys.modules[module.__name__] = module  # dataclasses look up their module there
        try:
            with _redirect_output():
                exec(self.code, module.__dict__)
                found = getattr(module, self.name)
                return found() if isinstance(found, type) else found
        except FAILURES as error:
            raise InvalidInput(f"policy {self.title}: {explained(error, self.path)}") from error


@dataclass(frozen=True, slots=True)
class _Adapted:
    """A function or bound method as a policy."""

    function: PlaceFunction
    patience: Patience

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        with _redirect_output(), self.patience.limited():
            return self.function(request, hosts)


@dataclass(frozen=True, slots=True)
class _AdaptedPlanner:
    """An agent that plans."""

    agent: Planner
    patience: Patience

    @property
    def only_switches(self) -> bool:
        return bool(getattr(self.agent, "only_switches", False))

    def changes(self, state: ClusterState) -> tuple[Mapping[int, int], Mapping[int, bool]]:
        with _redirect_output(), self.patience.limited():
            return self.agent.changes(state)


def _redirect_output() -> AbstractContextManager[object]:
    """Keep what a policy prints out of the output of a command, which may be a JSON document."""
    return nullcontext() if is_embedded() else redirect_stdout(sys.stderr)


def resolve(written: str, places: Sequence[Path]) -> str:
    """Return the reference ``written`` with an absolute path.

    The file is searched for in ``places``, in their order. It is read but not run, to check that it
    is Python and has the name. Raises ``InvalidInput``.
    """
    path, name = _parts(written)
    found = next((place / path for place in places if exists(place / path)), None)
    if found is None:
        for place in places:
            check_accessible(place / path)
        where = " or ".join(str(place) for place in dict.fromkeys(places))
        hint = backslash_hint(str(path)) or "; check the path"
        raise InvalidInput(f"no file {path} in {where}{hint}")
    reference = f"{found.absolute()}:{name}"
    read(reference)
    return reference


def read(reference: str) -> PolicySource:
    """Return the policy that an absolute ``reference`` names, without running it.

    Raises ``InvalidInput`` where there is no such file, it is not Python or has no such name.
    """
    path, name = _parts(reference)
    try:
        text = text_of(path)
        tree = ast.parse(text, str(path))
        code = compile(tree, str(path), "exec", dont_inherit=True)
    except OSError as error:
        raise InvalidInput(f"policy {path} cannot be read: {error.strerror}") from None
    except (SyntaxError, ValueError) as error:
        line = f", line {error.lineno}" if isinstance(error, SyntaxError) else ""
        raise InvalidInput(f"policy {path}{line}: not valid Python: {error}") from None
    names = _names(tree)
    if name not in names:
        has = f"it has {', '.join(names)}" if names else "it has no classes or functions"
        raise InvalidInput(f"policy {path} has no {name}; {has}")
    sha256, models = hashlib.sha256(text).hexdigest(), models_of(path, tree)
    return PolicySource(path, name, sha256, code, text, models)


def sources(datacenter: Datacenter) -> dict[str, PolicySource]:
    """Return the placement policies of users, by cluster. Raises ``InvalidInput``."""
    return {
        cluster.name: replace(read(cluster.policy), built_in=cluster.placement)
        for cluster in datacenter.clusters
        if cluster.policy
    }


def made(sources: Mapping[str, PolicySource]) -> dict[str, PlacementPolicy]:
    """Return a new policy from each of ``sources`` that places VMs. Raises ``InvalidInput``."""
    found = {cluster: source.make_for_cluster()[0] for cluster, source in sources.items()}
    return {cluster: policy for cluster, policy in found.items() if policy is not None}


def all_sources(datacenter: Datacenter) -> dict[str, PolicySource]:
    """Return all custom policies of ``datacenter``, by reference. Raises ``InvalidInput``."""
    named = dict.fromkeys(each for cluster in datacenter.clusters for each in references(cluster))
    return {reference: read(reference) for reference in named}


def references(cluster: ClusterSpec) -> tuple[str, ...]:
    """Return the references of ``cluster`` to custom policies, that for placement first."""
    placement = (cluster.policy,) if cluster.policy else ()
    return (*placement, *dict.fromkeys(_for_planner(cluster).values()))


def made_for_planner(
    datacenter: Datacenter, sources: Mapping[str, PolicySource]
) -> dict[str, CustomPolicy]:
    """Return a new policy from each of ``sources`` that balancing uses, by reference.

    Raises ``InvalidInput``.
    """
    made: dict[str, CustomPolicy] = {}
    for cluster in datacenter.clusters:
        for setting, reference in _for_planner(cluster).items():
            if reference not in made:
                made[reference] = sources[reference].make_for_planner()
            mistake = made[reference].mistake(setting)
            if mistake:
                raise InvalidInput(mistake)
    return made


def with_references(datacenter: Datacenter, changed: Callable[[str], str]) -> Datacenter:
    """Return ``datacenter`` with each reference to a custom policy ``changed``."""

    def named(policy: str) -> str:
        return changed(policy) if is_reference(policy) else policy

    def settings(old: BalancingSettings) -> BalancingSettings:
        return replace(
            old,
            overload=named(old.overload),
            selection=named(old.selection),
            destination=named(old.destination),
        )

    clusters = tuple(
        replace(each, policy=named(each.policy), balancing=settings(each.balancing))
        for each in datacenter.clusters
    )
    return replace(datacenter, clusters=clusters)


def is_reference(written: str) -> bool:
    """Return whether ``written`` refers to a file rather than to a packaged policy."""
    return ".py" in written or ":" in written


def _for_planner(cluster: ClusterSpec) -> dict[str, str]:
    """Return the references to custom policies for balancing, by setting."""
    names = {setting: str(getattr(cluster.balancing, setting)) for setting in METHODS}
    return {setting: name for setting, name in names.items() if is_reference(name)}


def explained(error: BaseException, path: Path) -> str:
    """Return the message of ``error``, and the last line of the policy in its traceback."""
    lines = [
        frame.lineno
        for frame in traceback.extract_tb(error.__traceback__)
        if frame.filename == str(path)
    ]
    place = f" (line {lines[-1]})" if lines else ""
    name, text = type(error).__name__, in_one_line(error)
    return (name if text in ("", name) else f"{name}: {text}") + place


def _parts(written: str) -> tuple[Path, str]:
    path, colon, name = written.rpartition(":")
    if not colon or not path.endswith(".py") or not name.isidentifier():
        raise InvalidInput(f"{written!r} doesn't name a policy; for example, best_fit.py:BestFit")
    return expanded(path), name


def _names(tree: ast.Module) -> list[str]:
    """Return the names at the top level of a module that may be policies."""
    names: list[str] = []
    for node in tree.body:
        match node:
            case ast.ClassDef() | ast.FunctionDef():
                names.append(node.name)
            case ast.Assign():
                names += [target.id for target in node.targets if isinstance(target, ast.Name)]
            case ast.AnnAssign(target=ast.Name(id=name)):
                names.append(name)
            case _:
                pass
    return names
