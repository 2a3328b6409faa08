"""Runs a command of typer: its errors become messages and exit codes."""

from __future__ import annotations

import inspect
import os
import sys
from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Any

from cluster.cli.terminal import output
from cluster.cli.terminal.exits import BrokeDown, ExitCode, exit_code_of
from cluster.cli.terminal.short_names import shortening
from cluster.cli.terminal.typed_names import with_typed_names
from cluster.cli.verdict_commands import gives_verdict, runs_experiments
from cluster.system.errors import explain_machine_error, machine_error_behind
from fusion.errors import Aborted, FusionError, InvalidInput

if TYPE_CHECKING:
    import typer


def run_and_exit(run_arguments: Callable[[Sequence[str]], int]) -> None:
    """Run the arguments of the process, and exit with the resulting code."""
    code = run_arguments(sys.argv[1:])
    try:
        sys.stdout.flush()
    except BrokenPipeError:
        _leave_pipe()
    sys.exit(code)


def command_of(app: typer.Typer) -> Any:
    """Return the command of ``app`` with all its subcommands, which take long to create."""
    from typer.main import get_command

    command = get_command(app)
    _join_help_lines(command)
    _accept_typed_names(command)
    return command


def _join_help_lines(command: Any) -> None:
    """Remove the line breaks of docstrings from help texts, since typer would print them.

    A paragraph that begins with a backspace keeps its lines, as in click.
    """
    paragraphs = inspect.cleandoc(command.help or "").split("\n\n")
    command.help = "\n\n".join(
        each if each.startswith("\b") else " ".join(each.split()) for each in paragraphs
    )
    for each in getattr(command, "commands", {}).values():
        _join_help_lines(each)


def _accept_typed_names(command: Any) -> None:
    """Let ``command`` and its subcommands take and show names as people write them."""
    if subcommands := getattr(command, "commands", None):
        for each in subcommands.values():
            _accept_typed_names(each)
    elif command.callback is not None:
        command.callback = with_typed_names(command.callback, command.params)


@shortening()
def run(
    command: Callable[[], Any],
    arguments: Sequence[str],
    on_error: Callable[[FusionError], None] = lambda _: None,
) -> int:
    """Run ``command`` with ``arguments`` and return its exit code; errors are printed."""

    def fail(error: Exception) -> int:
        problem = error_for_users(error, arguments)
        on_error(problem)
        return _failed(problem, arguments)

    try:
        ended = command().main(list(arguments), prog_name="fusion", standalone_mode=False)
        return ended if isinstance(ended, int) else ExitCode.DONE
    except FusionError as problem:
        return fail(problem)
    except KeyboardInterrupt:
        return ExitCode.INTERRUPTED
    except BrokenPipeError, SystemExit:
        # The reader of the output has gone, which typer turns into an exit.
        _leave_pipe()
        return ExitCode.DONE
    except Exception as problem:
        if type(problem).__name__ == "Abort":  # typer's form of Ctrl-C
            return ExitCode.INTERRUPTED
        if hasattr(problem, "format_message"):  # a usage error, raised by typer
            return _misused(problem, arguments, fail)
        return fail(problem)


def print_error(problem: FusionError) -> None:
    """Print ``problem``, after the traceback of the current exception if that is wanted."""
    if os.environ.get("FUSION_DEBUG"):
        import traceback

        traceback.print_exc()
    output.error(problem)


def _failed(problem: FusionError, arguments: Sequence[str]) -> int:
    print_error(problem)
    own = takewhile(lambda word: word != "--", arguments)  # the others belong to a command of exec
    if "--json" in own and not isinstance(problem, BrokeDown):
        # On one line, as the stream of 'events --follow' has one document a line.
        output.line(output.error_document(problem))
    return exit_code_of(problem)


def _misused(
    problem: Exception, arguments: Sequence[str], fail: Callable[[FusionError], int]
) -> int:
    from typer import BadParameter

    from cluster.cli.terminal.misuse import explanation, in_plain_words

    if isinstance(problem, BadParameter):
        problem.message = in_plain_words(problem)
    sentence = problem.format_message()  # type: ignore[attr-defined]
    context = getattr(problem, "ctx", None)
    explained = explanation(sentence, context, arguments)
    if explained:
        return fail(InvalidInput(explained))
    if type(problem).__name__ == "NoArgsIsHelpError":
        print(sentence, file=sys.stderr)
        return ExitCode.BAD_INPUT
    see = f"; see '{context.command_path} --help'" if context is not None else ""
    return fail(InvalidInput(f"{sentence.rstrip('.')}{see}"))


def error_for_users(error: Exception, arguments: Sequence[str]) -> FusionError:
    """Return ``error`` of the command in ``arguments``, never with the exit code of a verdict."""
    is_foreseen = isinstance(error, FusionError) and machine_error_behind(error) is None
    if runs_experiments(arguments) or (gives_verdict(arguments) and not is_foreseen):
        return without_verdict(error)
    return error if isinstance(error, FusionError) else FusionError(_explain(error))


def without_verdict(error: Exception) -> FusionError:
    """Return ``error`` as one whose exit code is not that of "fail"."""
    if not isinstance(error, FusionError):
        return Aborted(_explain(error))
    return Aborted(str(error)) if exit_code_of(error) is ExitCode.FAILED else error


def _explain(error: Exception) -> str:
    """Return a sentence on an exception that no command has foreseen."""
    if of_machine := machine_error_behind(error):
        return explain_machine_error(of_machine)
    if isinstance(error, OSError):
        return str(error) or type(error).__name__
    return (
        f"{type(error).__name__}: {error} (this is a bug in fusion; set FUSION_DEBUG=1 for a "
        "traceback)"
    )


def _leave_pipe() -> None:
    """Discard buffered output whose reader has gone."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
