"""Check of certificates: they have the names that clients use, and do not end soon."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import urlsplit

from cryptography import x509

from cluster.live.network.tls import COMMON_NAME
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.run_state import RunState
from cluster.live.servers.login import CERTIFICATE
from cluster.tools.support.audit.findings import Level, Report

CHECK = "certificate"
SOON = timedelta(days=30)

_OWN = "relaunch to generate a new one, or replace it and its key with your own"
_GIVEN = "issue a new one, copy it to all machines, and relaunch"


def check_certificates(state: RunState, report: Report) -> None:
    """Check the certificates of the REST interface, the console, and calls between machines."""
    folder = Path(state.folder)
    servers = (("api", state.api_url, ("localhost", LOOPBACK)), ("console", state.console_url, ()))
    for server, url, usual in servers:
        file, secure = folder / server / CERTIFICATE, url.startswith("https:")
        names = [urlsplit(url).hostname or ""] if secure else []
        if secure or file.exists():
            check_certificate(file, [*dict.fromkeys((*names, *usual))], _OWN, report)
    if state.tls:
        check_certificate(Path(state.tls["certificate"]), [COMMON_NAME], _GIVEN, report)
        check_certificate(Path(state.tls["ca"]), None, _GIVEN, report)


def check_certificate(file: Path, names: Sequence[str] | None, remedy: str, report: Report) -> None:
    """Check the certificate in ``file``; that of an authority needs no ``names``."""
    report.count("certificate")
    try:
        chain = x509.load_pem_x509_certificates(file.read_bytes())
        present = _names(chain[0])
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or "it is not a certificate"
        report.add(Level.HIGH, CHECK, file, f"cannot be read: {reason}", remedy)
        return
    ends, now = [each.not_valid_after_utc for each in chain], datetime.now(UTC)
    end = max(ends) if names is None else min(ends)  # one authority may replace another
    if end <= now:
        report.add(Level.HIGH, CHECK, file, f"expired on {end:%Y-%m-%d}", remedy)
    elif end <= now + SOON:
        report.add(Level.MEDIUM, CHECK, file, f"expires on {end:%Y-%m-%d}", remedy)
    if (begin := chain[0].not_valid_before_utc) > now:
        report.add(Level.HIGH, CHECK, file, f"is not valid before {begin:%Y-%m-%d %H:%M}", remedy)
    if not present and names == [COMMON_NAME]:  # gRPC then takes the subject
        subject = chain[0].subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
        present = {str(each.value) for each in subject}
    if lacking := [name for name in names or () if not _covers(present, name)]:
        text = f"is missing names that clients use to reach it: {', '.join(lacking)}"
        report.add(Level.MEDIUM, CHECK, file, text, remedy)


def _names(certificate: x509.Certificate) -> set[str]:
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return set()
    return {str(name.value).lower() for name in names}


def _covers(present: set[str], name: str) -> bool:
    try:
        return str(ip_address(name)) in present
    except ValueError:
        return bool({name.lower(), f"*.{name.lower().partition('.')[2]}"} & present)
