"""Names of hosts as people use them: without the domain.

An export lists ``esx-01.example.org``, which its operators call ``esx-01``. Input is resolved to
full names where it enters, and a view leaves out the domain where it is finished. All code between
the two, and all output for programs, has full names.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cached_property

from fusion.base.name_index import NameIndex
from fusion.base.names import WILDCARD, some_of
from fusion.errors import InvalidInput

#: The last label of a domain begins with a letter, so an IP address has no domain.
_WITH_DOMAIN = re.compile(r"(?P<host>[^.]+)\.(?P<domain>(?:.*\.)?[^\W\d_][^.]*)")
#: A whole name with a dot. Beside a slash it is part of a path or a URL, which must stay valid.
_DOTTED_WORD = re.compile(r"(?<![\w./\\-])[\w-]++(?:\.[\w-]++)++(?![/\\])")
#: The same with a wildcard before its first dot, as ``HostNames.resolve`` writes it.
_DOTTED_PATTERN = re.compile(r"(?<![\w./\\-])[\w-]++[*?\[][\w*?!\[\]-]*+(?:\.[\w-]++)++(?![/\\])")


class AmbiguousHostError(InvalidInput):
    """A name without a domain that fits several hosts."""

    def __init__(self, name: str, hosts: Iterable[str]) -> None:
        self.name = name
        self.hosts = tuple(hosts)
        super().__init__(name, self.hosts)

    def __str__(self) -> str:
        return f"{self.name} matches several hosts: {some_of(self.hosts, 7)}; use the full name"


def without_domain(name: str) -> str:
    """Return the name of a host without its domain."""
    parts = _WITH_DOMAIN.fullmatch(name)
    return parts["host"] if parts else name


def domain_of(name: str) -> str:
    """Return the domain of a host in lower case, or an empty text if it has none."""
    parts = _WITH_DOMAIN.fullmatch(name)
    return parts["domain"].lower() if parts else ""


class HostNames:
    """The full names of all ``hosts`` of a datacenter, to resolve input and to shorten views.

    ``others`` are further names that input and views may have. Those that contain the name of a
    host, as a local datastore or an uplink does, lose the domain with it: ``ssd.esx-01``. One that
    equals the name of a host, as that of its cluster may, keeps this name whole in views.
    """

    def __init__(self, hosts: Iterable[str] = (), others: Iterable[str] = ()) -> None:
        self._hosts = dict.fromkeys(hosts)
        self._others = dict.fromkeys(others)
        self.names = tuple(self._hosts | self._others)

    def to_lists(self) -> tuple[list[str], list[str]]:
        """Return ``hosts`` and ``others``, from which an equal object can be made."""
        return [*self._hosts], [*self._others]

    def among(self, names: Iterable[str]) -> HostNames:
        """Return a copy that selects only among ``names``, which need not be those of hosts."""
        narrowed = HostNames(self._hosts)
        narrowed.names = tuple(dict.fromkeys(names))
        return narrowed

    def select(self, pattern: str) -> list[str]:
        """Return the full names that a name or a pattern selects, in their order.

        The names without their domain are tried only if no full name matches. A name without
        wildcards that then fits several hosts raises ``AmbiguousHostError``.
        """
        if found := self._full.matching(pattern):
            return found
        found = [self.names[place] for place in self._short.places_of(pattern)]
        if len(found) > 1 and not WILDCARD.search(pattern):
            raise AmbiguousHostError(pattern, found)
        return found

    def full_name(self, name: str) -> str:
        """Return the full name of the one host ``name``, or raise ``AmbiguousHostError``.

        Any other text is returned as it is, so the caller refuses it in its own words.
        """
        found = [] if WILDCARD.search(name) else self.select(name)
        return found[0] if found else name

    def resolve(self, patterns: Iterable[str]) -> tuple[str, ...]:
        """Return names and patterns that select among full names what ``patterns`` select.

        Only those that need the names without their domain are replaced.
        """
        return tuple(full for pattern in patterns for full in self._resolve_one(pattern))

    def _resolve_one(self, pattern: str) -> list[str]:
        found = [] if self._full.places_of(pattern) else self.select(pattern)
        if not found:
            return [pattern]
        # A pattern stays one if it can, so that a rule also applies to hosts that are added later.
        with_domain = f"{pattern}.{found[0].partition('.')[2]}"
        return [with_domain] if self._full.matching(with_domain) == found else found

    @cached_property
    def shared_domain(self) -> str:
        """The domain that all hosts have and that views leave out, or an empty text."""
        domains = {domain_of(name) for name in self._hosts}
        if len(domains) != 1 or "" in domains:
            return ""
        stay_apart = len(set(self._short.names)) == len(self.names)
        return domains.pop() if stay_apart else ""

    def shown(self, name: str) -> str:
        """Return one of the names as views show it. Any other text is returned as it is."""
        is_namesake = name in self._hosts and name in self._others
        places = self._full.places_of_name(name) if self.shared_domain and not is_namesake else ()
        return self._short.names[places[0]] if places else name

    def shorten(self, text: str) -> str:
        """Return ``text`` with each of the names in it as views show it."""
        if not self.shared_domain:
            return text
        text = _DOTTED_WORD.sub(lambda word: self.shown(word[0]), text)
        return _DOTTED_PATTERN.sub(lambda pattern: self._shown_pattern(pattern[0]), text)

    def _shown_pattern(self, pattern: str) -> str:
        """Return a pattern without the shared domain, if it then selects the same hosts."""
        if domain_of(pattern) != self.shared_domain:
            return pattern
        short, hosts = without_domain(pattern), self._full.matching(pattern)
        return short if hosts and self.select(short) == hosts else pattern

    @cached_property
    def _full(self) -> NameIndex:
        return NameIndex(self.names)

    @cached_property
    def _short(self) -> NameIndex:
        return NameIndex(map(self._without_domain, self.names))

    def _without_domain(self, name: str) -> str:
        if name in self._hosts:
            return without_domain(name)
        for dot in (at for at, character in enumerate(name) if character == "."):
            before, after = name[:dot], name[dot + 1 :]
            if after in self._hosts:
                return f"{before}.{without_domain(after)}"
            if before in self._hosts:
                return f"{without_domain(before)}.{after}"
        return name
