"""Write docs/reference/cli/ from the command line: a page for each first word, and their list."""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from typing import Any

from cluster.cli.main import whole_command
from cluster.cli.terminal.help_labels import usage_name

FOLDER = Path(__file__).parent.parent / "docs" / "reference" / "cli"

#: Options that many commands have; commands.md describes them once.
COMMON = ("--datacenter", "--json", "--no-wait")

_COMMENT = (
    "<!-- Written by scripts/write_command_reference.py from the help texts. Do not edit. -->\n"
)
_EXAMPLE = re.compile(r"(Example[^:]*: |)(fusion .*)")
_CODE = re.compile(r"(?<!\w)'([^'\n]+)'(?!\w)|(?<![\w-])(--[a-z][a-z0-9-]*)|(\S*[<*_|\[]\S*)")


def reference() -> dict[str, str]:
    """Return the text of each page, by the name of its file."""
    top = whole_command()
    pages = {"fusion.md": _overview(top)}
    for name, command in _below(top).items():
        pages[f"fusion-{name}.md"] = _page(f"fusion {name}", command)
    return {name: "\n".join((_COMMENT, *lines)).rstrip() + "\n" for name, lines in pages.items()}


def _below(command: Any) -> dict[str, Any]:
    return dict(getattr(command, "commands", {}))


def _overview(top: Any) -> Iterator[str]:
    yield "# All commands\n"
    yield "Each command has a page listing its arguments and options, as shown by `--help`."
    yield "[Using the command line](../commands.md) covers what all commands have in common.\n"
    groups: dict[str, list[str]] = {}
    for name, command in _below(top).items():
        panel = command.rich_help_panel
        row = f"| [`fusion {name}`](fusion-{name}.md) | {_cell(_summary(command))} |"
        groups.setdefault(panel if isinstance(panel, str) else "Commands", []).append(row)
    for group, rows in groups.items():
        yield from (f"## {group}\n", "| command | purpose |", "|---|---|", *rows, "")


def _page(name: str, command: Any) -> Iterator[str]:
    yield f"# {name}\n"
    yield from _description(name, command)
    for words, each in _descendants(name, command):
        yield f"## {words}\n"
        yield from _description(words, each)


def _descendants(words: str, command: Any) -> Iterator[tuple[str, Any]]:
    for name, each in _below(command).items():
        yield f"{words} {name}", each
        yield from _descendants(f"{words} {name}", each)


def _description(words: str, command: Any) -> Iterator[str]:
    for paragraph in f"{command.help}\n\n{command.epilog or ''}".strip().split("\n\n"):
        if paragraph.startswith("\b"):
            yield f"```text{paragraph[1:]}\n```\n"
        elif example := _EXAMPLE.fullmatch(" ".join(paragraph.split())):
            yield f"{example[1]}`{example[2]}`\n"
        else:
            yield f"{_markdown(paragraph)}\n"
    if _below(command) and not command.invoke_without_command:
        return
    shown = [each for each in command.params if not each.hidden]
    arguments = [each for each in shown if each.param_type_name == "argument"]
    options = [each for each in shown if each.param_type_name == "option"]
    usage = [words, *map(usage_name, arguments), *["[OPTIONS]"] * bool(options)]
    yield f"    {' '.join(usage)}\n"
    rows = [(usage_name(each), each) for each in arguments]
    rows += [(_option(each), each) for each in options if not set(COMMON) & set(each.opts)]
    if rows:
        yield from ("| argument or option | meaning |", "|---|---|")
        yield from (f"| `{_one_cell(name)}` | {_meaning(each)} |" for name, each in rows)
        yield ""
    if common := [f"`{name}`" for name in COMMON if any(name in each.opts for each in options)]:
        yield f"[Common options](../commands.md#common-options): {', '.join(common)}.\n"


def _option(option: Any) -> str:
    names = ", ".join((*option.opts, *option.secondary_opts))
    if option.is_flag:
        return names
    return f"{names} {option.metavar or 'VALUE'}"


def _meaning(parameter: Any) -> str:
    sentences = [_cell(parameter.help or "")]
    if choices := parameter.type_descriptor.choices:
        sentences.append(f"One of {', '.join(f'`{_value(each)}`' for each in choices)}.")
    default = parameter.default
    if parameter.required and parameter.param_type_name == "option":
        sentences.append("Required.")
    elif isinstance(parameter.show_default, str):
        sentences.append(f"Default: {_cell(parameter.show_default)}.")
    elif parameter.show_default and type(default) is not bool and default not in (None, "", ()):
        sentences.append(f"Default: `{_value(default)}`.")
    return " ".join(filter(None, sentences))


def _value(value: object) -> str:
    return str(value.value if isinstance(value, Enum) else value)


def _summary(command: Any) -> str:
    return str(command.help).partition("\n\n")[0]


def _markdown(text: str) -> str:
    """Return a help text in which quotations, options and words with signs of Markdown are code."""

    def code(found: re.Match[str]) -> str:
        words = found[1] or found[2] or found[3].rstrip(".,;:")
        return f"`{words}`{found[3][len(words) :] if found[3] else ''}"

    return _CODE.sub(code, " ".join(text.replace("`", "").replace("\\[", "[").split()))


def _cell(text: str) -> str:
    return _one_cell(_markdown(text))


def _one_cell(text: str) -> str:
    # GitHub and Python-Markdown do not agree on how a bar in code is escaped.
    return re.sub(r" ?\| ?", " or ", text)


if __name__ == "__main__":
    FOLDER.mkdir(exist_ok=True)
    for old in FOLDER.glob("*.md"):
        old.unlink()
    for file, text in reference().items():
        (FOLDER / file).write_text(text, encoding="utf-8")
