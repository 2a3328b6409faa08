"""Search of whole models: ``python -m tests.protocol_models --help``."""

from __future__ import annotations

import argparse
import sys

from tests.protocol_models.engine import LIMIT, Model, search
from tests.protocol_models.protocols import PROTOCOLS


def main() -> int:
    """Return 1 if a rule is broken or, with ``--mutants``, if one is not needed."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.protocol_models",
        description="Search all schedules of a protocol for one that breaks a promise.",
    )
    parser.add_argument("name", nargs="?", choices=PROTOCOLS, help="all models if it is left out")
    parser.add_argument("--config", help="only this configuration")
    parser.add_argument("--drop", metavar="RULE", help="leave this rule out")
    parser.add_argument(
        "--mutants", action="store_true", help="leave out each rule in turn; all have to be missed"
    )
    parser.add_argument("--list", action="store_true", help="show rules and configurations")
    parser.add_argument("--limit", type=int, default=LIMIT, help="states of one search")
    options = parser.parse_args()
    models = {options.name: PROTOCOLS[options.name]} if options.name else PROTOCOLS
    known = {name for model in models.values() for name in (*model.RULES, *model.CONFIGS)}
    for given in (options.config, options.drop):
        if given and given not in known:
            parser.error(f"there is no {given!r}; --list shows rules and configurations")
    if options.list:
        for name, model in models.items():
            show(name, model)
        return 0
    run = search_mutants if options.mutants else search_configs
    failed = [name for name, model in models.items() if not run(name, model, options)]
    return int(bool(failed))


def show(name: str, model: type[Model]) -> None:
    """Print the rules and configurations of a model."""
    print(f"{name}: rules")
    for rule, kept in model.RULES.items():
        print(f"    {rule:22}{kept.text}\n{'':26}{kept.code}")
    print(f"{name}: configurations")
    for config, values in model.CONFIGS.items():
        print(f"    {config:22}{values}")


def search_configs(name: str, model: type[Model], options: argparse.Namespace) -> bool:
    """Print the result of each configuration; return whether none has a violation."""
    holds = True
    for config in [options.config] if options.config else model.CONFIGS:
        if config in model.CONFIGS:
            dropped = {options.drop} if options.drop else set()
            result = search(model(config, dropped), options.limit)
            print(f"{name}, {config}: {result}", flush=True)
            holds = holds and not result.violation
    return holds


def search_mutants(name: str, model: type[Model], options: argparse.Namespace) -> bool:
    """Print a counterexample for each rule that is left out; return whether there are all."""
    found = True
    for rule, kept in model.RULES.items():
        if options.drop in (None, rule):
            config = options.config or kept.shown_by
            result = search(model(config, {rule}), options.limit)
            print(f"{name} without {rule}: {result}", flush=True)
            found = found and bool(result.violation)
    return found


if __name__ == "__main__":
    sys.exit(main())
