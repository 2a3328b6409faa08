"""Search of the manual: BM25 over pages and their sections.

A term counts most in the title of a page, then in its description, its headings, and the words with
which other pages link to it. The site adds up the same scores, which ``Index.exported`` gives it.
"""

from __future__ import annotations

import difflib
import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any

from cluster.cli.manual import markup, pages, terms

#: Weights of one occurrence in a page; one in its text has 1.
TITLE, DESCRIPTION, FIRST_PARAGRAPH, HEADING, LINKED = 8.0, 5.0, 3.0, 2.5, 4.0
#: Weights of the terms of a question; one of its words has 1.
PAIR, SYNONYM, WEAK = 0.5, 0.9, 0.3
#: Share of a page's best section in its score. It prefers pages that have the words side by side.
BEST_SECTION = 0.3
#: Pages for users come first, and pages that mention everything come last.
FACTORS = {"reference": 0.75, "internals": 0.55}
GENERATED = 0.65
#: Pages whose tables explain terms. The words of a row count for the pages that the row links to.
DICTIONARIES = {"from-vsphere": 0.8, "glossary": 0.6}

#: BM25's k1 and b: how soon repetitions stop counting, and how much the length of a text matters.
_SATURATION, _LENGTH = 4.5, 0.7


@dataclass(frozen=True, slots=True)
class Hit:
    """A page that was found. ``anchor`` and ``section`` are empty where it fits as a whole."""

    page: str
    title: str
    anchor: str
    section: str
    content: str

    @property
    def place(self) -> str:
        return f"{self.page}#{self.anchor}" if self.anchor else self.page


@dataclass(slots=True)
class _Text:
    """Terms of a page or of a section; ``marked`` has the weights of those in prominent places."""

    body: Counter[str] = field(default_factory=Counter)
    marked: dict[str, float] = field(default_factory=dict)
    length: int = 0

    def add(self, found: list[str]) -> None:
        self.body.update(found)
        self.length += len(found)

    def mark(self, text: str, weight: float) -> None:
        for term in set(_terms(text)):
            self.marked[term] = self.marked.get(term, 0) + weight


class Index:
    """All pages of the folder docs but their list. Reading them takes a fraction of a second."""

    def __init__(self) -> None:
        self._hits: list[Hit] = []  # one for each section
        self._sections: list[_Text] = []
        self._pages: dict[str, _Text] = defaultdict(_Text)
        self._factors: dict[str, float] = {}
        self._texts: list[str] = []
        listed = {each.page: each for each in pages.index()}
        linked: dict[str, set[str]] = defaultdict(set)
        for name, file in pages.pages().items():
            if name != "index" and name.upper() not in pages.TOP_PAGES:
                text = file.read_text(encoding="utf-8")
                self._add(name, markup.sections(text), listed.get(name))
                self._factors[name] = _factor(file, text)
                self._texts.append(text)
                for target, words in _links(text, by_row=name in DICTIONARIES):
                    linked[target].add(words)
        for name, page in self._pages.items():
            page.mark(" ".join(sorted(linked[name])), LINKED)

    def _add(self, name: str, sections: list[markup.Section], entry: pages.Entry | None) -> None:
        page = self._pages[name]
        for number, section in enumerate(sections):
            heading, text = markup.plain(section.heading), _Text()
            found = _terms(section.text)
            text.add(found)
            text.mark(heading, TITLE)
            page.add(found)
            if number == 0:
                paragraph = " ".join(markup.plain(section.body).partition("\n\n")[0].split())
                content = entry.content if entry else paragraph.partition(". ")[0].rstrip(".")
                top = Hit(name, heading, "", "", content)
                page.mark(f"{heading} {name} {entry.title if entry else ''}", TITLE)
                page.mark(entry.content if entry else "", DESCRIPTION)
                page.mark(paragraph, FIRST_PARAGRAPH)
                self._hits.append(top)
            else:
                self._hits.append(Hit(name, top.title, section.anchor, heading, top.content))
            self._sections.append(text)
        page.mark(" ".join(each.heading for each in sections[1:]), HEADING)

    def search(self, question: str) -> list[Hit]:
        """Return the pages that have words of ``question``, best first, and their sections."""
        of_pages: dict[str, float] = defaultdict(float)
        of_sections: dict[int, float] = defaultdict(float)
        for term, weight in _weights(question).items():
            scores = [(weight, self._scores(term))]
            scores += [(weight * SYNONYM, self._scores(t)) for t in terms.synonyms().get(term, ())]
            _add_best(of_pages, [(share, each) for share, (each, _) in scores])
            _add_best(of_sections, [(share, each) for share, (_, each) in scores])
        best = {hit.page: (0.0, hit) for hit in self._hits if not hit.anchor}
        for number, total in sorted(of_sections.items()):
            hit = self._hits[number]
            if total > best[hit.page][0]:
                best[hit.page] = total, hit
        order = sorted(of_pages, key=lambda name: (-of_pages[name] - best[name][0], name))
        return [best[name][1] for name in order]

    def _scores(
        self, term: str, names: Sequence[str] = (), numbers: Sequence[int] = ()
    ) -> tuple[dict[str, int], dict[int, int]]:
        """Return what ``term`` adds to pages and to sections, in thousandths.

        ``names`` and ``numbers`` save the search for those that have it.
        """
        names = names or [name for name, page in self._pages.items() if _has(page, term)]
        numbers = numbers or [at for at, text in enumerate(self._sections) if _has(text, term)]
        rarity = 1000 * math.log(1 + len(self._sections) / (len(numbers) + len(names) + 1))
        in_pages, in_sections = {}, {}
        for name in names:
            score = _saturated(self._pages[name], term, self._page_length)
            in_pages[name] = round(rarity * score * self._factors[name])
        for number in numbers:
            score = BEST_SECTION * _saturated(self._sections[number], term, self._section_length)
            in_sections[number] = round(rarity * score * self._factors[self._hits[number].page])
        return in_pages, in_sections

    @cached_property
    def _page_length(self) -> float:
        return median(page.length for page in self._pages.values())

    @cached_property
    def _section_length(self) -> float:
        return median(text.length for text in self._sections)

    def unknown(self, question: str) -> dict[str, str | None]:
        """Return the words of ``question`` that no page has, each with a close word if any."""
        stems = {word: terms.stem(word) for word in terms.words(question)}
        missing = [
            word
            for word, stem in stems.items()
            if stem not in terms.synonyms() and not self.has(stem)
        ]
        known = self._vocabulary() if missing else []
        return {
            word: next(iter(difflib.get_close_matches(word, known, n=1, cutoff=0.8)), None)
            for word in missing
        }

    def has(self, term: str) -> bool:
        return any(_has(page, term) for page in self._pages.values())

    def _vocabulary(self) -> list[str]:
        """Return all words, the commonest first."""
        counts = Counter(terms.words(markup.plain("\n".join(self._texts))))
        return [word for word, _ in counts.most_common()]

    def exported(self) -> dict[str, Any]:
        """Return all that the site needs to search in the same way, as a JSON document.

        A page has the number of its first section. Scores are lists of number, score, number, ….
        """
        top = {hit.page: number for number, hit in enumerate(self._hits) if not hit.anchor}
        names: dict[str, list[str]] = defaultdict(list)
        numbers: dict[str, list[int]] = defaultdict(list)
        for name, page in self._pages.items():
            for term in {*page.body, *page.marked}:
                names[term].append(name)
        for number, text in enumerate(self._sections):
            for term in {*text.body, *text.marked}:
                numbers[term].append(number)
        scores = {}
        for term in sorted(names):
            in_pages, in_sections = self._scores(term, names[term], numbers[term])
            scores[term] = [
                [each for name, score in in_pages.items() for each in (top[name], score)],
                [each for pair in in_sections.items() for each in pair],
            ]
        return {
            "word": terms.WORD,
            "stopWords": sorted(terms.STOP_WORDS),
            "endings": terms.ENDINGS,
            "synonyms": terms.synonyms(),
            "weights": {"pair": PAIR, "synonym": SYNONYM, "weak": WEAK},
            "weakTerms": sorted(terms.WEAK_TERMS),
            "vocabulary": self._vocabulary(),
            "sections": [{**asdict(hit), "top": top[hit.page]} for hit in self._hits],
            "scores": scores,
        }


def _terms(text: str) -> list[str]:
    found = terms.stems(markup.plain(text))
    return found + terms.pairs(found)


def _weights(question: str) -> dict[str, float]:
    """Return the terms of a question with their weights."""
    found = terms.stems(question)
    weights = {term: WEAK if term in terms.WEAK_TERMS else 1.0 for term in found}
    for first, second in pairwise(found):
        if first + second in terms.synonyms():  # such as "virtual machine"
            weights |= {first: WEAK, second: WEAK, first + second: 1.0}
        else:
            weights.setdefault(first + second, PAIR * min(weights[first], weights[second]))
    return weights


def _add_best[Key: (str, int)](
    sums: dict[Key, float], scores: list[tuple[float, dict[Key, int]]]
) -> None:
    """Add the best of the weighted ``scores``, so a word with many synonyms counts only once."""
    for key in {key for _, each in scores for key in each}:
        sums[key] += max(weight * each.get(key, 0) for weight, each in scores)


def _has(text: _Text, term: str) -> bool:
    return term in text.body or term in text.marked


def _saturated(text: _Text, term: str, usual_length: float) -> float:
    """Return a number below 1 that grows ever more slowly with the occurrences of ``term``."""
    length = 1 - _LENGTH + _LENGTH * max(text.length / usual_length, 0.5)
    count = text.body[term] / length + text.marked.get(term, 0)
    return count / (count + _SATURATION)


def _factor(file: Path, text: str) -> float:
    usual = GENERATED if text.startswith("<!--") else FACTORS.get(file.parent.name, 1)
    return DICTIONARIES.get(file.stem, usual)


def _links(text: str, *, by_row: bool) -> Iterator[tuple[str, str]]:
    """Yield the pages that ``text`` links to, each with the words that describe it there."""
    for line in text.splitlines():
        for link in markup.LINK.finditer(line):
            cells_before = line[: link.start()].rpartition("|")[0] if by_row else ""
            yield pages.name_in(link[2]), f"{cells_before} {link[1]}"
