"""Surveys, also those of the command, that know only the failures which a test is about."""

import re
from unittest.mock import patch

from cluster.tools.survey.analysis.failures import surveyed_failures


def only_failures(pattern):
    """Return a context or decorator in which surveys try the failures that have ``pattern``."""

    def matching(datacenter, *, is_quick):
        failures = surveyed_failures(datacenter, is_quick=is_quick)
        return [failure for failure in failures if re.search(pattern, str(failure))]

    return patch("cluster.tools.survey.survey.surveyed_failures", matching)
