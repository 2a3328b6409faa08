"""Standard output and standard error, which are made to behave on Windows as they do on Unix."""

from __future__ import annotations

import errno
import io
import sys


def prepare_streams() -> None:
    """Have a terminal follow escape sequences, and a closed pipe raise ``BrokenPipeError``."""
    if sys.platform == "win32":
        from cluster.system import windows

        for name in ("stdout", "stderr"):
            stream = getattr(sys, name)
            if not isinstance(stream, io.TextIOWrapper):
                continue
            if stream.isatty():
                windows.enable_escape_sequences(stream.fileno())
            elif not stream.seekable():
                setattr(sys, name, _reopened_pipe(stream))


def _reopened_pipe(stream: io.TextIOWrapper) -> io.TextIOWrapper:
    return io.TextIOWrapper(
        io.BufferedWriter(_Pipe(stream.fileno(), "w", closefd=False)),
        stream.encoding,
        stream.errors,
        line_buffering=stream.line_buffering or stream.write_through,
    )


class _Pipe(io.FileIO):
    """Pipe of Windows, which reports an invalid argument once its reader has gone."""

    def write(self, data: object, /) -> int:
        try:
            return super().write(data)  # type: ignore[arg-type]
        except OSError as error:
            if error.errno == errno.EINVAL:
                raise BrokenPipeError(errno.EPIPE, "Broken pipe") from None
            raise
