"""Transactions of a role as messages, and their repetition on another database."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable

from cluster.rpc.v1 import replicas_pb2
from cluster.runtime.logged_stores import Transaction


def to_message(transaction: Transaction) -> replicas_pb2.Transaction:
    """Return ``transaction`` as a message."""
    return replicas_pb2.Transaction(
        statements=[
            replicas_pb2.Statement(
                text=statement.text,
                rows=[
                    replicas_pb2.Row(values=[_value(value) for value in row])
                    for row in statement.rows
                ],
            )
            for statement in transaction
        ]
    )


def _value(value: object) -> replicas_pb2.Value:
    match value:
        case None:
            return replicas_pb2.Value()
        case int():
            return replicas_pb2.Value(integer=int(value))  # a truth value is a number, too
        case float():
            return replicas_pb2.Value(real=value)
        case str():
            return replicas_pb2.Value(text=value)
        case bytes() | bytearray():
            return replicas_pb2.Value(blob=bytes(value))
    raise TypeError(f"{value!r} cannot be stored in a database")


def repeat(
    connection: sqlite3.Connection, transactions: Iterable[replicas_pb2.Transaction]
) -> None:
    """Carry out ``transactions`` in one, so that a crash leaves all or none of them."""
    connection.execute("BEGIN IMMEDIATE")
    try:
        for transaction in transactions:
            for statement in transaction.statements:
                rows = [[_content(value) for value in row.values] for row in statement.rows]
                connection.executemany(statement.text, rows)
        connection.execute("COMMIT")
    except BaseException:
        connection.rollback()  # does nothing where a full disk has ended the transaction
        raise


def _content(value: replicas_pb2.Value) -> object:
    kind = value.WhichOneof("value")
    return None if kind is None else getattr(value, kind)
