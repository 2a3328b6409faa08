"""Failures of racks and arrays that the file only assumes, whose results are marked."""

from __future__ import annotations

from collections.abc import Collection

from cluster.tools.survey.analysis.assumed_parts import is_assumed
from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.survey import Survey


def assumed_failures(survey: Survey) -> set[Failure]:
    """Return the failures of assumed parts, except those that equal one of a known part."""
    datacenter = survey.run.datacenter
    assumed = (it for it in survey.classes if all(is_assumed(datacenter, one.part) for one in it))
    return {failure for equal in assumed for failure in equal}


def assumed_roles(case: Case, assumed: Collection[Failure]) -> tuple[str, ...]:
    """Return the roles of the parts in ``case`` whose failures are ``assumed``, each once."""
    return tuple(dict.fromkeys(each.part.role for _, each in case.failures if each in assumed))
