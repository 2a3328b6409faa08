"""Self-signed certificates of the REST interface and the console, as the product creates them."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from cluster.live.servers import private_files
from cluster.live.servers.login import CERTIFICATE, FOLDER
from cluster.runtime.children import python_command

#: The longest validity that all clients accept: macOS takes 825 days, with the first and the last
#: second.
_VALID = timedelta(days=825, seconds=-1)
_LATE_CLOCKS = timedelta(days=1)
_PURPOSE = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])  # macOS requires it


@dataclass(frozen=True, slots=True)
class CertificateFiles:
    certificate: Path
    key: Path


def certificate_of(folder: Path, *names: str, server: str = FOLDER) -> CertificateFiles:
    """Return the certificate of a server of the run in ``folder`` for ``names`` and addresses.

    It is created unless there is a good one.
    """
    files = CertificateFiles(folder / server / CERTIFICATE, folder / server / "key.pem")
    if datetime.__module__ != "datetime":
        # freezegun's date is not that of OpenSSL, and cryptography would keep its class for good.
        subprocess.run(python_command(__name__, folder, server, *names), check=True)
    elif not (files.key.exists() and _is_accepted(files.certificate)):
        _create(files, names)
    return files


def _is_accepted(file: Path) -> bool:
    """Return whether all clients accept the certificate in ``file`` if they trust it."""
    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
        purpose = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    except OSError, ValueError, x509.ExtensionNotFound:
        return False
    begin, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    return purpose == _PURPOSE and begin <= datetime.now(UTC) < end and end - begin <= _VALID


def _name(text: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(text))
    except ValueError:
        return x509.DNSName(text)


def _create(files: CertificateFiles, names: Iterable[str]) -> None:
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "fusion datacenter")])
    begin = datetime.now(UTC) - _LATE_CLOCKS
    valid_for = [x509.DNSName("localhost"), *map(_name, names)]
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(begin)
        .not_valid_after(begin + _VALID)
        .add_extension(x509.SubjectAlternativeName(valid_for), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_PURPOSE, critical=False)
        .sign(key, hashes.SHA256())
    )
    plain = serialization.NoEncryption()
    encoding, form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    private_files.write(files.key, key.private_bytes(encoding, form, plain))
    files.certificate.write_bytes(certificate.public_bytes(encoding))


if __name__ == "__main__":
    certificate_of(Path(sys.argv[1]), *sys.argv[3:], server=sys.argv[2])
