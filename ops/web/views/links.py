"""Build the URLs of the booking form and of a booking's page. Times are minutes since midnight."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final
from urllib.parse import quote_plus

from starlette.requests import Request

from es.text_cache import text_cache
from nodes.config.cluster import HOST

BOOKING_PATH: Final = "/pedir/aula"
MEETING_PATH: Final = "/reunion"
SEARCH_PATH: Final = "/aulas/buscar"

ROOM, PROGRAM, SECTION, BUILDING, INSTRUCTOR = "aula", "programa", "grupo", "edificio", "docente"
"""The query parameters that select whose schedule is shown."""
RULES_PATH: Final = "/periodos/reglas"
BETWEEN_TERMS_PATH: Final = f"{RULES_PATH}/entre-periodos"


def booking_url(
    *,
    term: str = "",
    room: str = "",
    day: date | None = None,
    start: int | None = None,
    end: int | None = None,
    people: int = 0,
    features: str = "",
) -> str:
    """Return the URL of the booking form, with the given values filled in. `features` is separated by commas."""
    fields = {
        "periodo": term,
        "aula": room,
        "fecha": day.isoformat() if day else "",
        "desde": "" if start is None else format_time_input(start),
        "hasta": "" if end is None else format_time_input(end),
        "personas": str(people or ""),
        "necesita": features,
    }
    return url_with_query(BOOKING_PATH, fields)


def request_url(request_number: int) -> str:
    return f"/solicitudes/{request_number}"


def meeting_url(request_number: int, day: date, start: int, room: str = "") -> str:
    """Return the URL of a booking's page, showing the meeting that starts on `day` at `start`."""
    fields = {
        "solicitud": str(request_number),
        "fecha": day.isoformat(),
        "hora": format_time_input(start),
        "aula": room,
    }
    return url_with_query(MEETING_PATH, fields)


def free_rooms_url(term: str, day: date, hour: int, building: str | None = None) -> str:
    """Return the URL of the day grid with the rooms that are free for a whole hour."""
    fields = {
        "periodo": term,
        "fecha": day.isoformat(),
        "desde": format_time_input(60 * hour),
        "edificio": building or "",
    }
    return url_with_query("/aulas", fields)


def day_url(term: str, day: date | None) -> str:
    return url_with_query("/aulas", {"periodo": term, "fecha": str(day or "")})


def undo_url(seq: int, panel_url: str = "") -> str:
    """Return the URL that previews the undo of a correction, and leads back to a booking's page if one is given."""
    return url_with_query(f"/registro/{seq}/deshacer", {"volver": panel_url})


def url_with_query(path: str, fields: Mapping[str, str | Sequence[str]]) -> str:
    """Return a URL whose query has the fields that are not empty. A field with several values is repeated."""
    pairs = []
    for name, value in fields.items():
        if not isinstance(value, str):
            pairs += [f"{name}={_url_quote(each)}" for each in value or ()]
        elif value:
            pairs.append(f"{name}={_url_quote(value)}")
    return f"{path}?{'&'.join(pairs)}" if pairs else path


def format_time_input(minutes: int) -> str:
    """Format a time as `<input type="time">` does: `09:30`. The end of the day is `00:00`."""
    return f"{minutes // 60 % 24:02}:{minutes % 60:02}"


@text_cache  # the thousands of links of a day grid repeat the same values
def _url_quote(value: str) -> str:
    return quote_plus(value, safe=":")


def absolute_url(request: Request, path: str) -> str:
    """Return a URL to pass on to other people, with the host under which the user reached this server."""
    return f"{request.url.scheme}://{request.headers['host']}{path}"


def is_local_address(request: Request) -> bool:
    """Return whether an `absolute_url` works only on the server's own machine."""
    return request.url.hostname in (HOST, "localhost", "::1")
