"""The rows that an import left out, and that have no booking to hold a question."""

from typing import Final, NamedTuple

LEFT_OUT_ROWS_MAX: Final = 200
LEFT_OUT_BYTES_MAX: Final = 48_000
"""The size of one event's rows as JSON, so that they fit in one message."""

REMARKS_MAX: Final = 4
REMARK_VALUES_MAX: Final = 4


class Remark(NamedTuple):
    """Why a row is unclear: the code of a message, and its values. Each reader words it in its own language."""

    code: str
    values: tuple[str, ...] = ()


class LeftOutRow(NamedTuple):
    """It has no line number, because that changes whenever another row is added.

    - `faculty_id`: 0 if the row names no known faculty
    - `times`: as the list states them
    - `has_booking`: its section has a booking, which the import left alone
    - `cause`: as in `Question`, for a row that could be read
    """

    faculty_id: int
    name: str
    times: str = ""
    has_booking: bool = False
    cause: str = ""
    remarks: tuple[Remark, ...] = ()
