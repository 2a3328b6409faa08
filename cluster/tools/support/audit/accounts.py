"""Check of the users of the REST interface and the console: their passwords and roles."""

from __future__ import annotations

import sqlite3
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from google.protobuf.message import DecodeError

from cluster.frontends.accounts.rights import Right
from cluster.frontends.accounts.users import Accounts, set_password
from cluster.live.servers import login
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.runtime.parties import VRM, VRM_NODES
from cluster.system.machine import cores
from cluster.tools.support.audit.findings import Level, Report
from cluster.tools.support.databases import by_rank, snapshot, tables_of
from cluster.tools.support.runs import Run
from fusion.base.names import format_names

#: Passwords that are tried first against any login, the likeliest first.
_COMMON = """
password 123456 12345678 admin 123456789 admin123 Admin@123 Huawei@123 changeme qwerty secret
Password1 P@ssw0rd passw0rd password1 password123 Password123 Password Passw0rd Password1!
1234567890 12345 1234 1234567 111111 11111111 000000 00000000 123123 88888888 abc123 abcd1234
qwerty123 qwertyuiop 1q2w3e4r 1qaz2wsx letmein welcome welcome1 Welcome1 iloveyou monkey dragon
football baseball sunshine princess trustno1 administrator admin1234 Admin123 root toor test
test1234 guest default fusion Huawei12#$ Huawei123 IaaS@PORTAL-CLOUD8! IaaS@PORTAL-CLOUD9!
"""
COMMON = tuple(_COMMON.split())

#: Guesses for all stored users together; each takes about 10 ms of one core.
MOST_GUESSES = 3000


def check_accounts(run: Run, report: Report) -> None:
    """Check the first user, whose login is a file, and those that the VRM stores."""
    stored = _stored(run, report)
    try:
        first = login.read(run.folder)
    except FileNotFoundError:  # the launch is not that far, or an earlier version had none
        first = None
    except OSError, ValueError, TypeError:
        report.unchecked.append(f"the first user's password in {run.datacenter}: not readable")
        first = None
    if first is not None:
        report.count("user")
        remedy = f"launch without {login.PASSWORD_VARIABLE}, or set it to a long random password"
        _report_password(run, first.user, first.password, remedy, report)
    report.count("user", len(stored.users))
    _check_passwords(run, stored.users, report)
    _check_roles(run, first.user if first else login.USER, stored, report)


def _stored(run: Run, report: Report) -> pb.ListAccountsResponse:
    places = [run.folder, *by_rank(run.folder / node for node in VRM_NODES)]
    file = next(filter(Path.exists, (place / f"{VRM}.sqlite" for place in places)), None)
    found = pb.ListAccountsResponse()
    try:
        if file is None:
            raise FileNotFoundError("the VRM database is not on this machine")
        with snapshot(file) as store:
            for table, messages in (("users", found.users), ("roles", found.roles)):
                if table in tables_of(store):
                    for (raw,) in store.execute(f"SELECT message FROM {table} ORDER BY number"):
                        messages.add().ParseFromString(raw)
    except (OSError, sqlite3.Error, DecodeError, TypeError) as error:
        report.unchecked.append(f"users in {run.datacenter}: {error}")
    return found


def _guesses(name: str) -> list[str]:
    return [*dict.fromkeys((name, *COMMON[:3], *_like(name), *COMMON))]


def _like(name: str) -> tuple[str, ...]:
    cases = (name.lower(), name.capitalize(), name.upper())
    return (*cases, *(name + ending for ending in ("123", "@123", "1")))


def _check_passwords(run: Run, users: Sequence[pb.User], report: Report) -> None:
    each = max(1, MOST_GUESSES // max(1, len(users)))
    if users and each < len(_guesses(users[0].name)):
        why = f"with {len(users)} users, only the {each} most likely were tried per user"
        report.unchecked.append(f"some common passwords in {run.datacenter}: {why}")

    def password_of(user: pb.User) -> str | None:
        tried = pb.User()
        for guess in _guesses(user.name)[:each]:
            set_password(tried, guess, user.salt)
            if tried.digest == user.digest:
                return guess
        return None

    pool = ThreadPoolExecutor(cores())
    try:
        for user, password in zip(users, pool.map(password_of, users), strict=True):
            if password is not None:
                remedy = "set a long random password for the user through the REST API"
                _report_password(run, user.name, password, remedy, report)
    finally:
        pool.shutdown(cancel_futures=True)  # after Ctrl-C


def _report_password(run: Run, name: str, password: str, remedy: str, report: Report) -> None:
    if password.lower() == name.lower():
        text = "uses the user name as the password"
    elif password in _like(name):
        text = "has a password based on the user name"
    elif password.lower() in map(str.lower, COMMON):
        text = "has a common password"
    else:
        return
    report.add(Level.HIGH, "passwords", f"user {name} in {run.datacenter}", text, remedy)


def _check_roles(run: Run, first: str, stored: pb.ListAccountsResponse, report: Report) -> None:
    accounts = Accounts(first, "")
    accounts.update(stored)
    roles = {role.name for role in accounts.role_messages}
    for user in stored.users:
        if roles.isdisjoint(user.roles):
            place, remedy = (
                f"user {user.name} in {run.datacenter}",
                "assign the user a role, or delete the user",
            )
            report.add(Level.LOW, "roles", place, "has no role, but can log in", remedy)
    # With this right, a user can take all others.
    names = [
        it.name for it in accounts.users() if Right.MANAGE_USERS in accounts.rights_by(it.roles)
    ]
    if len(names) > 1:
        text = f"has {len(names)} administrators: {format_names(names, 10)}"
        remedy = f"give everyone but {first} the operator role, which cannot manage users"
        report.add(Level.MEDIUM, "roles", f"datacenter {run.datacenter}", text, remedy)
