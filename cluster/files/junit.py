"""JUnit XML, the form in which CI servers read the results of tests."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

#: Characters that XML 1.0 does not allow.
_FORBIDDEN = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


class Status(StrEnum):
    """Result of a case. Failures and errors stop a build; an error is a missing answer."""

    PASSED = "passed"
    FAILURE = "failure"
    ERROR = "error"
    SKIPPED = "skipped"


class Case(NamedTuple):
    """One test. Unless it has passed, ``verdict`` and ``why`` are its type and its message."""

    name: str
    status: Status
    verdict: str = ""
    why: str = ""
    #: Longer form of ``why``.
    text: str = ""


class Suite(NamedTuple):
    """Cases of one run. CI servers tell cases apart by their names and the ``classname``."""

    name: str
    classname: str
    cases: Sequence[Case]
    properties: Sequence[tuple[str, str]] = ()
    time_s: float = 0.0
    output: str = ""


def verdict_suite(name: str, status: Status, verdict: str, why: str) -> Suite:
    """Return a suite whose only case is the verdict on a file or a command."""
    return Suite(name, name, [Case("verdict", status, verdict, why)])


def junit_text(suites: Sequence[Suite]) -> str:
    root = Element("testsuites", _counts([case for suite in suites for case in suite.cases]))
    for suite in suites:
        _add_suite(root, suite)
    ElementTree.indent(root)
    text = _FORBIDDEN.sub("\ufffd", ElementTree.tostring(root, encoding="unicode"))
    return f"<?xml version='1.0' encoding='utf-8'?>\n{text}\n"


def _add_suite(root: Element, suite: Suite) -> None:
    attributes = {"name": suite.name, **_counts(suite.cases), "time": f"{suite.time_s:g}"}
    parent = SubElement(root, "testsuite", attributes)
    if suite.properties:
        properties = SubElement(parent, "properties")
        for name, value in suite.properties:
            SubElement(properties, "property", name=name, value=value)
    for case in suite.cases:
        test = SubElement(parent, "testcase", classname=suite.classname, name=case.name)
        if case.status is not Status.PASSED:
            # Some CI servers show the message, and others the text.
            result = SubElement(test, case.status.value, type=case.verdict, message=case.why)
            result.text = case.text or case.why
    if suite.output:
        SubElement(parent, "system-out").text = suite.output


def _counts(cases: Sequence[Case]) -> dict[str, str]:
    counts = Counter(case.status for case in cases)
    return {
        "tests": str(len(cases)),
        "failures": str(counts[Status.FAILURE]),
        "errors": str(counts[Status.ERROR]),
        "skipped": str(counts[Status.SKIPPED]),
    }
