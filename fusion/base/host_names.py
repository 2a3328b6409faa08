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

#: The last label of a domain begins with a letter, so an IP address has no domain.
_WITH_DOMAIN = re.compile(r"(?P<host>[^.]+)\.(?P<domain>(?:.*\.)?[^\W\d_][^.]*)")
#: A whole name with a dot. After a slash it is part of a path or a URL, which must stay valid.
_DOTTED_WORD = re.compile(r"(?<![\w./\\-])[\w-]+(?:\.[\w-]+)+")


class AmbiguousHostError(ValueError):
    """A name without a domain that fits several hosts."""

    def __init__(self, name: str, hosts: Iterable[str]) -> None:
        self.name = name
        self.hosts = tuple(hosts)
        super().__init__(name, self.hosts)

    def __str__(self) -> str:
        return f"{self.name} fits several hosts: {some_of(self.hosts, 7)}; write the full name"


def without_domain(name: str) -> str:
    """Return the name of a host without its domain."""
    parts = _WITH_DOMAIN.fullmatch(name)
    return parts["host"] if parts else name


def domain_of(name: str) -> str:
    """Return the domain of a host in lower case, or an empty text if it has none."""
    parts = _WITH_DOMAIN.fullmatch(name)
    return parts["domain"].lower() if parts else ""


class HostNames:
    """The full names of all hosts of a datacenter, to resolve input and to shorten views."""

    def __init__(self, hosts: Iterable[str] = ()) -> None:
        self.names = tuple(dict.fromkeys(hosts))

    def select(self, pattern: str) -> list[str]:
        """Return the full names of the hosts that a name or a pattern selects, in their order.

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

        Only a pattern that needs the names without their domain is replaced, by its hosts.
        """
        resolved: list[str] = []
        for pattern in patterns:
            hosts = [] if self._full.places_of(pattern) else self.select(pattern)
            resolved += hosts or [pattern]
        return tuple(resolved)

    @cached_property
    def shared_domain(self) -> str:
        """The domain that all hosts have and that views leave out, or an empty text."""
        domains = {domain_of(name) for name in self.names}
        stay_apart = len(set(self._short.names)) == len(self.names)
        return domains.pop() if len(domains) == 1 and stay_apart else ""

    def shown(self, name: str) -> str:
        """Return the name of a host as views show it. Other names are returned as they are."""
        is_shortened = self.shared_domain and self._full.places_of_name(name)
        return without_domain(name) if is_shortened else name

    def shorten(self, text: str) -> str:
        """Return ``text`` with each name of a host in it as views show it."""
        if not self.shared_domain:
            return text
        return _DOTTED_WORD.sub(lambda word: self.shown(word[0]), text)

    @cached_property
    def _full(self) -> NameIndex:
        return NameIndex(self.names)

    @cached_property
    def _short(self) -> NameIndex:
        return NameIndex(map(without_domain, self.names))
