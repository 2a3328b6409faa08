"""Errors across a connection: ``FusionError`` on both sides, gRPC status codes in between.

Roles turn failed calls into text only here, so that gRPC's own wording, such as "Stream removed
(recvmsg:Connection reset by peer)", never reaches a task, an event or an alarm.
"""

from collections.abc import AsyncIterator, Awaitable, Callable
from functools import wraps
from typing import Any

import grpc

from cluster.runtime.disks import disk_error
from fusion.base.reasons import (
    LackOfRoom,
    ObstacleKind,
    blocked_by,
    caused_by,
    is_lack_of_room,
    obstacle_of,
    plain_text,
)
from fusion.errors import (
    DatastoreFull,
    FusionError,
    InvalidInput,
    NotFound,
    Refused,
    ReservationConflict,
)

#: Statuses that clients turn back into the same errors.
_STATUS: tuple[tuple[type[FusionError], grpc.StatusCode], ...] = (
    (InvalidInput, grpc.StatusCode.INVALID_ARGUMENT),
    (NotFound, grpc.StatusCode.NOT_FOUND),
    (Refused, grpc.StatusCode.FAILED_PRECONDITION),
)
#: Metadata of an answer can have 8 KiB.
_LONGEST_BYTES = 6000

#: Statuses of calls whose time limit has ended. A server that notices that before its client does
#: reports a cancelled call.
TOO_LATE = (grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)

#: Statuses of calls without an answer, which the other side may have executed.
NO_ANSWER = (grpc.StatusCode.UNAVAILABLE, *TOO_LATE)

#: Beginning of the details of an UNAVAILABLE with which the VRM refuses a change.
MANAGEMENT_DOWN = "management is down"

_NOT_RESPONDING = "isn't responding"

#: Statuses that gRPC itself reports, each with what operators read about the callee.
_GRPC_FAILURES = {
    grpc.StatusCode.UNAVAILABLE: _NOT_RESPONDING,
    **dict.fromkeys(TOO_LATE, "didn't respond in time"),
    grpc.StatusCode.UNIMPLEMENTED: "doesn't support this request",
    grpc.StatusCode.UNAUTHENTICATED: "didn't accept the caller's credentials",
    grpc.StatusCode.UNKNOWN: "failed unexpectedly; its log has the details",
    grpc.StatusCode.INTERNAL: "aborted the request",
}

#: Entry of the trailing metadata by which our servers tell their UNAVAILABLE from that of gRPC.
_OWN_REASON = ("fusion-reason", "own")

#: Entry of the trailing metadata of a call that has failed for lack of room.
_LACKS_ROOM = ("fusion-cause", "lack-of-room")

#: Key of the trailing metadata with the kind of any other obstacle.
_OBSTACLE = "fusion-obstacle"

_ERROR = {status: error for error, status in _STATUS}


class Silent(FusionError):
    """The callee does not answer. Calls end as if it could not be reached."""


def status_of(error: FusionError) -> grpc.StatusCode:
    """Return the gRPC status code for ``error``."""
    if isinstance(error, DatastoreFull):
        return grpc.StatusCode.RESOURCE_EXHAUSTED
    if isinstance(error, ReservationConflict):
        return grpc.StatusCode.PERMISSION_DENIED
    return next(
        (status for kind, status in _STATUS if isinstance(error, kind)), grpc.StatusCode.ABORTED
    )


def details_of(error: FusionError) -> str:
    """Return the text of ``error``, without its middle if gRPC would refuse to send all of it.

    Texts repeat what users wrote, and travel with up to three letters for each byte. What is wrong
    with a long name may come after it.
    """
    text = plain_text(error)
    if len(text) <= _LONGEST_BYTES // 12 or 3 * len(text.encode()) <= _LONGEST_BYTES:
        return text
    encoded, half = text.encode(), _LONGEST_BYTES // 6
    return " … ".join(part.decode(errors="ignore") for part in (encoded[:half], encoded[-half:]))


def management_refusal(failure: grpc.aio.AioRpcError) -> str:
    """Return the VRM's sentence if ``failure`` is due to management that is down, or nothing."""
    details = failure.details() or ""
    return details if details.startswith(MANAGEMENT_DOWN) else ""


def reason_of(failure: grpc.aio.AioRpcError, callee: str = "it") -> str:
    """Return why a call to ``callee``, such as "host cna-03", has failed.

    That is the callee's own sentence, with the type that it had there. A failure that gRPC reports
    gets a plain sentence instead.
    """
    if _is_from_callee(failure):
        details = failure.details() or ""
        metadata = tuple(failure.trailing_metadata() or ())
        if _LACKS_ROOM in metadata:
            return LackOfRoom(details)
        kind = next((kind for kind in ObstacleKind if (_OBSTACLE, kind.value) in metadata), None)
        return details if kind is None else blocked_by(kind, details)
    return f"{callee} {_GRPC_FAILURES[failure.code()]}"


def describe_failure(failure: grpc.aio.AioRpcError, callee: str) -> str:
    """Return the sentence of ``reason_of``, and name ``callee`` also if the sentence is its own."""
    reason = reason_of(failure, callee)
    if not _is_from_callee(failure):
        return reason
    subject = f"{callee} {_NOT_RESPONDING}" if failure.code() in NO_ANSWER else callee
    return caused_by(f"{subject}: {reason}", reason)


def describe_exception(error: BaseException) -> str:
    """Return an unexpected ``error`` in one line for operators."""
    if isinstance(error, grpc.aio.AioRpcError):
        return describe_failure(error, "a peer")
    return f"{type(error).__name__}: {error}"


def error_of(failure: grpc.aio.AioRpcError, callee: str = "it") -> FusionError:
    """Return ``failure`` as an error: plain ``FusionError`` where the connection failed."""
    return _ERROR.get(failure.code(), FusionError)(reason_of(failure, callee))


def _is_from_callee(failure: grpc.aio.AioRpcError) -> bool:
    """Return whether one of our servers wrote the details of ``failure``, and not gRPC."""
    is_ours_only = failure.code() not in _GRPC_FAILURES
    return is_ours_only or _OWN_REASON in tuple(failure.trailing_metadata() or ())


def unary[Servicer, Request, Reply](
    handler: Callable[[Servicer, Request], Awaitable[Reply]],
) -> Callable[[Servicer, Request, Any], Awaitable[Reply]]:
    """Make a method of a service of ``handler``: each ``FusionError`` becomes a gRPC status."""

    @wraps(handler)
    async def answer(servicer: Servicer, request: Request, context: Any) -> Reply:
        try:
            return await handler(servicer, request)
        except FusionError as error:
            await abort_call(context, error)
            raise
        except Exception as error:
            await abort_if_disk_failed(context, error)
            raise

    return answer


def unary_with_context[Servicer, Request, Reply](
    handler: Callable[[Servicer, Request, Any], Awaitable[Reply]],
) -> Callable[[Servicer, Request, Any], Awaitable[Reply]]:
    """Turn each ``FusionError`` of ``handler`` into a gRPC status; pass it the call's context."""

    @wraps(handler)
    async def answer(servicer: Servicer, request: Request, context: Any) -> Reply:
        try:
            return await handler(servicer, request, context)
        except FusionError as error:
            await abort_call(context, error)
            raise
        except Exception as error:
            await abort_if_disk_failed(context, error)
            raise

    return answer


async def abort_call(context: Any, error: FusionError) -> None:
    """End a call with the status of ``error``, and with the kind of its obstacle."""
    status, metadata = status_of(error), []
    if isinstance(error, Silent):
        status = grpc.StatusCode.UNAVAILABLE
        metadata.append(_OWN_REASON)
    if is_lack_of_room(error):
        metadata.append(_LACKS_ROOM)
    elif obstacle := obstacle_of(error):
        metadata.append((_OBSTACLE, obstacle))
    await context.abort(status, details_of(error), tuple(metadata))


async def abort_if_disk_failed(context: Any, error: Exception) -> None:
    """End a call as unavailable if a failed write has caused ``error``.

    That is no refusal: a part of the request may be stored, and a standby or the restarted role
    can answer its repetition.
    """
    if reason := disk_error(error):
        await abort_call(context, Silent(f"cannot write to the disk ({reason})"))


def streaming[Servicer, Request, Reply](
    handler: Callable[[Servicer, Request, Any], AsyncIterator[Reply]],
) -> Callable[[Servicer, Request, Any], AsyncIterator[Reply]]:
    """Convert each ``FusionError`` of a handler with a stream of responses, like ``unary``."""

    @wraps(handler)
    async def answer(servicer: Servicer, request: Request, context: Any) -> AsyncIterator[Reply]:
        try:
            async for reply in handler(servicer, request, context):
                yield reply
        except FusionError as error:
            await abort_call(context, error)
        except Exception as error:
            await abort_if_disk_failed(context, error)
            raise

    return answer
