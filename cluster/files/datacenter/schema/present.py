"""Date for the word ``now`` in datacenter files."""

from datetime import UTC, datetime


def present_date() -> datetime:
    """Return the present date in UTC, which is the time zone of all dates of a datacenter."""
    # Files are read outside both worlds; what runs there gets this date from the file.
    return datetime.now(UTC).replace(tzinfo=None)  # noqa: TID251
