"""Files of the server process: its login, certificate and audit log."""

import json
import ssl
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID

from cluster.live.servers import certificate, login
from cluster.live.servers.audit import NAME, AuditFile
from cluster.live.servers.certificate import CertificateFiles, certificate_of


def test_login_is_private_and_can_be_chosen(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.delenv(login.PASSWORD_VARIABLE, raising=False)
    first = login.write(tmp_path)
    assert login.read(tmp_path) == first
    assert login.write(tmp_path) != first
    monkeypatch.setenv(login.PASSWORD_VARIABLE, "IaaS@PORTAL-CLOUD8!")
    assert login.write(tmp_path).password == "IaaS@PORTAL-CLOUD8!"
    assert [file.stat().st_mode & 0o777 for file in (tmp_path / "api").iterdir()] == [0o600]


def test_certificate_survives_a_restart_of_the_server(tmp_path: Path):
    files = certificate_of(tmp_path, "127.0.0.1")
    content = files.certificate.read_bytes()
    assert certificate_of(tmp_path, "127.0.0.1") == files
    assert files.certificate.read_bytes() == content
    ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(files.certificate, files.key)


def test_certificate_is_one_that_every_client_accepts_once_it_is_trusted(tmp_path: Path):
    files = certificate_of(tmp_path, "127.0.0.1")
    issued = x509.load_pem_x509_certificate(files.certificate.read_bytes())
    # Both ends count: macOS refuses what is valid for more than 825 days.
    valid = issued.not_valid_after_utc - issued.not_valid_before_utc + timedelta(seconds=1)
    assert valid == timedelta(days=825)
    usage = issued.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    assert list(usage) == [ExtendedKeyUsageOID.SERVER_AUTH]
    handshake(files)


def handshake(files: CertificateFiles) -> None:
    """Connect a client that trusts this certificate, with Python's strict checks."""
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain(files.certificate, files.key)
    trusting = ssl.create_default_context(cafile=str(files.certificate))
    trusting.verify_flags |= ssl.VERIFY_X509_STRICT
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = [
        trusting.wrap_bio(to_client, to_server, server_hostname="127.0.0.1"),
        serving.wrap_bio(to_server, to_client, server_side=True),
    ]
    for side in sides * 2:
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    assert sides[0].version() == "TLSv1.3"


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("_VALID", timedelta(days=826)),
        ("_VALID", timedelta(hours=23)),  # it ended an hour ago
        ("_PURPOSE", x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])),
    ],
)
def test_a_certificate_that_some_client_refuses_is_replaced(
    name: str, value: object, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    with monkeypatch.context() as patch:
        patch.setattr(certificate, name, value)
        before = certificate_of(tmp_path, "127.0.0.1").certificate.read_bytes()
    files = certificate_of(tmp_path, "127.0.0.1")
    assert files.certificate.read_bytes() != before
    handshake(files)


def test_audit_log_keeps_markup_and_control_characters_as_text(tmp_path: Path):
    AuditFile(tmp_path).add({"user": "<b>\n\x1b[31m", "status": 401})
    (line,) = (tmp_path / NAME).read_text().splitlines()
    assert "\x1b" not in line
    assert json.loads(line)["user"] == "<b>\n\x1b[31m"
