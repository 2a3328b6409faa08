"""The fork server of the processes that work alone."""

import os
import sys

import psutil

from tests.support.commands.single_role import PRELOADED, result_alone


def threads_and_imports():
    return psutil.Process(os.getppid()).num_threads(), PRELOADED in sys.modules


def test_the_fork_server_has_its_modules_and_no_other_threads():
    """It would ignore a failed import."""
    assert result_alone(threads_and_imports) == (1, True)
