"""Mutual TLS for servers that listen beyond loopback."""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import grpc

from cluster.system.file_names import check_accessible
from fusion.errors import Refused

#: Name in every certificate of a datacenter, on all machines.
COMMON_NAME = "fusion"

_VARIABLES = ("FUSION_TLS_CA", "FUSION_TLS_CERT", "FUSION_TLS_KEY")


@dataclass(frozen=True, slots=True)
class Tls:
    """Paths of PEM files, the same on every machine; the certificate names ``fusion``."""

    ca: str
    certificate: str
    key: str

    @classmethod
    def recorded(cls, files: Mapping[str, str]) -> Tls | None:
        """Return the files in the state of a run; None for one that is on this machine alone."""
        return cls(**files) if files else None

    def channel_credentials(self) -> grpc.ChannelCredentials:
        return grpc.ssl_channel_credentials(
            root_certificates=Path(self.ca).read_bytes(),
            private_key=Path(self.key).read_bytes(),
            certificate_chain=Path(self.certificate).read_bytes(),
        )

    def server_credentials(self) -> grpc.ServerCredentials:
        """Return credentials that refuse clients without a certificate of the same authority."""
        return grpc.ssl_server_credentials(
            [(Path(self.key).read_bytes(), Path(self.certificate).read_bytes())],
            root_certificates=Path(self.ca).read_bytes(),
            require_client_auth=True,
        )

    def server_context(self) -> ssl.SSLContext:
        """Return an SSL context for servers that requires a certificate of this authority."""
        return self._context(ssl.Purpose.CLIENT_AUTH)

    def client_context(self) -> ssl.SSLContext:
        """Return the context for connections to servers of gRPC and of metrics."""
        context = self._context(ssl.Purpose.SERVER_AUTH)
        context.set_alpn_protocols(["h2"])  # gRPC refuses clients without it; others ignore it
        return context

    def _context(self, purpose: ssl.Purpose) -> ssl.SSLContext:
        context = ssl.create_default_context(purpose, cafile=self.ca)
        context.load_cert_chain(self.certificate, self.key)
        context.verify_mode = ssl.CERT_REQUIRED
        # Python's default strict mode rejects certificate authorities that gRPC accepts.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        return context


def needed_beyond_this_machine(*, ray_asks_for_token: bool) -> Tls:
    """Return the TLS files for a datacenter on several machines.

    Raises ``Refused`` where Ray's token authentication or the certificates are missing.
    """
    check_token_beyond_this_machine(ray_asks_for_token=ray_asks_for_token)
    return from_environment()


def check_token_beyond_this_machine(*, ray_asks_for_token: bool) -> None:
    """Raise ``Refused`` where a Ray on several machines has no token authentication."""
    if not ray_asks_for_token:
        raise Refused(
            "the Ray cluster spans several machines but has no token authentication; start it "
            "with RAY_AUTH_MODE=token, and set this variable here too"
        )


def from_environment() -> Tls:
    """Return the TLS files named in the environment. Raises ``Refused`` where one is missing."""
    paths = []
    for variable in _VARIABLES:
        path = os.environ.get(variable, "")
        if not path:
            raise Refused(
                "the Ray cluster spans several machines, which requires mutual TLS, but "
                f"{variable} is not set; set {', '.join(_VARIABLES)} to PEM files that exist on "
                f"every node (the certificate must name '{COMMON_NAME}')"
            )
        if not Path(path).is_file():
            check_accessible(Path(path))
            raise Refused(f"{variable}: file '{path}' not found")
        paths.append(path)
    return Tls(*paths)
