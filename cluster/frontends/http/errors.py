"""Errors in FusionCompute's format, ``{"errorCode": "8 digits", "errorDes": "text"}``."""

from __future__ import annotations

import grpc

from cluster.rpc.errors import NO_ANSWER, error_of, management_refusal
from fusion.errors import FusionError, InvalidInput, NotFound, Refused


class HttpError(Exception):
    """Error with the HTTP status and the code that clients receive."""

    def __init__(self, status: int, code: str, text: str) -> None:
        super().__init__(text)
        self.status = status
        self.code = code


def invalid(text: str) -> HttpError:
    """Return the error for a request that can never work as written."""
    return HttpError(400, "10000001", text)


def too_large(text: str) -> HttpError:
    return HttpError(413, "10000002", text)


def wrong_login(text: str) -> HttpError:
    return HttpError(401, "10100103", text)


def not_logged_in(text: str) -> HttpError:
    return HttpError(401, "10100112", text)


def forbidden(text: str) -> HttpError:
    return HttpError(403, "10000004", text)


def not_found(text: str) -> HttpError:
    return HttpError(404, "10000005", text)


def wrong_method(text: str) -> HttpError:
    return HttpError(405, "10000006", text)


def refused(text: str) -> HttpError:
    """Return the error for a request that is not possible in the present state."""
    return HttpError(409, "10000007", text)


def unsupported(text: str) -> HttpError:
    """Return the error for a function of FusionCompute that the emulator does not have."""
    return HttpError(501, "10000008", text)


def unavailable(text: str) -> HttpError:
    return HttpError(503, "10000009", text)


def internal() -> HttpError:
    return HttpError(500, "10000010", "internal error; see the REST API log")


def http_error_of(error: FusionError | grpc.aio.AioRpcError, *, written: bool = True) -> HttpError:
    """Return the error for clients after the VRM, or code of the model, refused something.

    A request in which nothing is ``written`` but an object that exists is refused for its state.
    """
    if isinstance(error, grpc.aio.AioRpcError):
        if refusal := management_refusal(error):
            return unavailable(refusal)
        if error.code() in NO_ANSWER:
            return unavailable("the VRM is not responding; try again later")
        if error.code() is grpc.StatusCode.ALREADY_EXISTS:
            return refused(error.details() or "it already exists")
        error = error_of(error, "the VRM")
    if isinstance(error, InvalidInput) and not written:
        return refused(str(error))
    for kind, make in ((InvalidInput, invalid), (NotFound, not_found), (Refused, refused)):
        if isinstance(error, kind):
            return make(str(error))
    return refused(str(error))
