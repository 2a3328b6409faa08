"""Values that are passed on without pydantic are those that Typer would give."""

import pytest
import typer

from cluster.cli.main import _all_parameters, whole_command

WORDS = ("", "0", "1", "007", "65536", "-1", "1.0", "٣", " a ", "VSphere", "9" * 5000)


def outcome(process, context, value):
    try:
        return repr(process(context, value))
    except Exception as error:
        return repr(error)


@pytest.mark.parametrize("word", [None, *WORDS], ids=lambda word: repr(word)[:12])
def test_each_parameter_gets_the_value_or_error_of_typer(word):
    command = whole_command()
    context = typer.Context(command)
    for parameter in _all_parameters(command):
        if word is not None and parameter.is_eager:  # these print and exit
            continue
        is_list = parameter.multiple or parameter.nargs == -1
        value = (word, word) if is_list and word is not None else word
        by_typer = type(parameter).process_value.__get__(parameter)
        found = outcome(parameter.process_value, context, value)
        assert found == outcome(by_typer, context, value), parameter.opts
