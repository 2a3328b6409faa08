"""Failed calls as text: gRPC's wording stays out, and our servers' own sentences come through."""

from __future__ import annotations

import grpc
import pytest

from cluster.rpc.errors import (
    Silent,
    abort_call,
    describe_exception,
    describe_failure,
    error_of,
    reason_of,
)
from cluster.simulated.network.direct import at_once, failure
from fusion.errors import DatastoreFull, FusionError, NotFound, Refused

Code = grpc.StatusCode
RESET = "Stream removed (recvmsg:Connection reset by peer (104))"


class Context:
    """Context of a call, which fails as its client sees it."""

    async def abort(self, code: Code, details: str, metadata: tuple[tuple[str, str], ...]) -> None:
        raise grpc.aio.AioRpcError(code, grpc.aio.Metadata(), grpc.aio.Metadata(*metadata), details)


def sent(error: FusionError) -> grpc.aio.AioRpcError:
    with pytest.raises(grpc.aio.AioRpcError) as raised:
        at_once(abort_call(Context(), error))
    return raised.value


@pytest.mark.parametrize(
    ("code", "details", "text"),
    [
        (Code.UNAVAILABLE, RESET, "isn't responding"),
        (Code.DEADLINE_EXCEEDED, "Deadline Exceeded", "didn't respond in time"),
        (Code.CANCELLED, "CANCELLED", "didn't respond in time"),
        (Code.INTERNAL, "Received RST_STREAM with error code 2", "aborted the request"),
        (Code.UNIMPLEMENTED, "Method not found!", "doesn't support this request"),
        (
            Code.UNKNOWN,
            "Unexpected <class 'KeyError'>",
            "failed unexpectedly; its log has the details",
        ),
    ],
)
def test_the_wording_of_grpc_is_replaced(code: Code, details: str, text: str) -> None:
    failed, sentence = failure(code, details), f"host cna-03 {text}"
    assert reason_of(failed, "host cna-03") == sentence
    assert describe_failure(failed, "host cna-03") == sentence
    assert str(error_of(failed, "host cna-03")) == sentence
    assert describe_exception(failed) == f"a peer {text}"


@pytest.mark.parametrize("kind", [Refused, NotFound, DatastoreFull, FusionError])
def test_a_refusal_keeps_its_sentence(kind: type[FusionError]) -> None:
    failed = sent(kind("there is no room"))
    assert str(error_of(failed, "storage san-1")) == "there is no room"
    assert describe_failure(failed, "storage san-1") == "storage san-1: there is no room"


def test_a_server_that_says_why_it_is_unavailable_is_quoted() -> None:
    failed = sent(Silent("datastore gold is blocked"))
    assert failed.code() is Code.UNAVAILABLE
    assert (
        describe_failure(failed, "storage san-1")
        == "storage san-1 isn't responding: datastore gold is blocked"
    )
