"""Each table, column and field of the product is either included in collections, or left out.

After adding one, decide on it in ``cluster/tools/support/collection/included.py``.
"""

from __future__ import annotations

import dataclasses
import sqlite3
from collections.abc import Mapping
from contextlib import closing
from enum import Enum
from typing import get_args, get_origin

from cluster.files import datacenter_json
from cluster.roles.vrm.request_log.methods import CHANGES
from cluster.rpc.networks import KINDS
from cluster.tools.support.collection import included, parties
from cluster.tools.support.collection.messages import all_types
from cluster.tools.support.databases import tables_of
from fusion.settings.programs import Programs
from fusion.spec import Datacenter

DECIDED = included.TEXTS | included.LEFT_OUT_TEXTS


def test_all_columns_are_decided(incident):
    undecided = []
    for kind, name in (("vrm", "vrm"), ("array", "san-1"), ("gateway", "gateway")):
        with closing(sqlite3.connect(incident / f"{name}.sqlite")) as store:
            for table in sorted({*tables_of(store)} - included.LEFT_OUT_TABLES):
                listed = included.TABLES[kind].get(table, "").split()
                for _, column, form, *_ in store.execute(f"PRAGMA table_info({table})"):
                    typed = any(each.startswith(f"{column}:") for each in listed)
                    if not (typed if form == "BLOB" else column in listed):
                        undecided.append(f"{table}.{column}")
    assert sorted({*undecided} - included.LEFT_OUT_TABLES) == []


def test_all_texts_of_the_datacenter_are_decided():
    texts, seen = set(), {Programs}  # they are never part of a collection

    def visit(name, hint):
        if hint in (str, bytes) or (isinstance(hint, type) and issubclass(hint, Enum)):
            texts.add(name)
        elif dataclasses.is_dataclass(hint) and hint not in seen:
            seen.add(hint)
            for field, inner in datacenter_json._hints(hint).items():
                visit(field, inner)
        for inner in get_args(hint)[get_origin(hint) is Mapping :]:  # keys are names
            visit(name, inner)

    visit("", Datacenter)
    fields = {field.name for field in dataclasses.fields(Datacenter)}
    assert fields - included.DATACENTER_FIELDS == {"programs"}
    assert fields >= included.DATACENTER_FIELDS
    assert sorted(texts - DECIDED) == []


def test_all_texts_of_messages_are_decided():
    pool, texts, seen = all_types(), set(), set()

    def visit(message):
        if message.full_name not in seen:
            seen.add(message.full_name)
            for field in message.fields:
                if field.message_type and field.name not in included.LEFT_OUT_TEXTS:
                    visit(field.message_type)
                elif field.type == field.TYPE_STRING:
                    texts.add(field.name)

    def method(name):
        return pool.FindMethodByName(name.strip("/").replace("/", "."))

    for name in CHANGES:
        visit(method(name).input_type)
    for question in parties._QUESTIONS.values():
        visit(method(f"fusion.v1.{question}").output_type)
    for kind in KINDS.values():
        visit(kind.message.DESCRIPTOR)
    columns = " ".join(each for tables in included.TABLES.values() for each in tables.values())
    for stored in {column.partition(":")[2] for column in columns.split()}:
        if stored[:1].isupper():
            visit(pool.FindMessageTypeByName(f"fusion.v1.{stored}"))
    assert sorted(texts - DECIDED) == []
