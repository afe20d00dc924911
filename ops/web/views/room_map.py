"""The room map of a term: its rooms by building, each with state and occupant, and live updates for open pages."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from functools import lru_cache, partial
from itertools import chain, groupby
from operator import itemgetter
from typing import Final, NamedTuple
from urllib.parse import urlencode
from zlib import crc32

from markupsafe import Markup
from starlette.exceptions import HTTPException
from starlette.requests import Request

from es.name_validation import fold_for_search
from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config import time_zone
from ops.config.catalog_file import configured_catalog
from ops.services.terms.term_dates import find_term_calendar
from ops.text.dates import requested_times_in_words
from ops.text.placements import closure_in_words
from ops.text.requests import room_counts_in_words
from ops.text.translations import LANGUAGES, Translations, get_translations
from ops.times.single_date import has_dated_meetings
from ops.web.live.log_follower import HistoryUpdate, LogFollower
from ops.web.live_updates import LiveUpdateHub
from ops.web.server import translations_for
from ops.web.views.time_input import parse_times_input
from projections.rooms.domain.catalog import CLASSROOM, LAB, Catalog, Room
from projections.rooms.domain.limits import ROOMS_MAX
from projections.rooms.domain.meeting_times import Hours, weeks_in
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.other_closures import closures_of_other_terms
from projections.rooms.queries.overview import terms_on
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.request_schedules import BookedTimes, bookings_of, limited_closures, schedule_of
from projections.rooms.queries.room_status import FREE, HELD, SHARED, TAKEN, RoomState
from projections.rooms.queries.term_order import dated_terms, open_terms, upcoming_terms
from projections.rooms.queries.timetable import TimetableExtent, timetable_extent
from projections.rooms.queries.upcoming import today_if_running
from projections.rooms.queries.years import is_year, open_years

MOBILE = "mobile"
"""A display-only state for a classroom that serves as a lab."""

THEN = "then"
"""A display-only state for a room that is occupied at the searched times, but not all week."""

_CACHED_MAX: Final = 8
_CACHED_TERMS_MAX: Final = 64
"""The list of terms reads the map and the extent of each, and grows by three a year."""

_LOOK: Final = tuple(map(RoomState._fields.index, ("state", "request", "mobile")))


class OccupyingProgram(NamedTuple):
    """The program and faculty that occupy a room."""

    program: str
    faculty: str


class RoomCell(NamedTuple):
    """One room on the map. `closure` is set if it is closed for only some dates or hours."""

    room: Room
    state: str
    is_mobile: bool
    owner: OccupyingProgram | None
    request: int | None
    closure: RoomClosure | None = None

    @property
    def display_state(self) -> str:
        """The room's state for display.

        It may also be MOBILE (a classroom used as a lab) or THEN (booked by the hour at the searched times).
        """
        if self.state == SHARED and self.request is not None:
            return THEN
        return MOBILE if self.is_mobile and self.state == TAKEN else self.state

    @property
    def css_classes(self) -> str:
        """The room's CSS classes."""
        return " ".join(("room", self.room.kind, self.state, *((MOBILE,) if self.is_mobile else ())))


class RoomMap(NamedTuple):
    """The room map of a term.

    - `has_begun`: whether the term has been opened; until then, the map shows the configured rooms
    - `is_over`: whether the term is closed; the map then shows the final state
    - `hours`: if set, states refer to these times, and a room that is occupied then but not all week is SHARED
    - `today`: if set, the term is running, and the map describes it from this day on
    - `other_closures`: the closures that years and overlapping terms store
    """

    term: str
    cells: Sequence[RoomCell]
    has_begun: bool
    is_over: bool = False
    hours: Hours = ()
    calendar: TermCalendar | None = None
    today: date | None = None
    other_closures: Sequence[RoomClosure] = ()

    def partial_closures(self) -> list[RoomClosure]:
        """Return the closures that cover only some dates or hours."""
        closures = [cell.closure for cell in self.cells if cell.closure]
        return list(dict.fromkeys((*closures, *self.other_closures)))

    def count_by_state(self) -> Mapping[str, int]:
        """Count the rooms in each state, and under MOBILE the classrooms used as labs."""
        counts = Counter(cell.state for cell in self.cells)
        counts[MOBILE] = sum(cell.is_mobile for cell in self.cells)
        return counts


class RoomMapBuilder:
    """Build room maps for any term, including configured terms that have not been opened yet."""

    def __init__(self, follower: LogFollower, config: ClusterConfig) -> None:
        """Load the configured catalog. Raises ConfigError."""
        self._follower = follower
        self._config = config
        self._catalog = configured_catalog(config)
        self._calendars = configured_calendars(config)
        self._displayed_terms: set[str] = set()
        # The last argument of each is the newest event, after which the result may differ.
        self._cached_room_map = lru_cache(_CACHED_TERMS_MAX)(self._build_room_map)
        self._cached_grid_extent = lru_cache(_CACHED_TERMS_MAX)(
            lambda term, with_held, _newest: timetable_extent(follower.history, term, with_held=with_held)
        )
        self._cached_availability = lru_cache(_CACHED_MAX)(
            lambda term, _newest: Availability.of(follower.history, term)
        )

    @property
    def current_term(self) -> str:
        return self._config.current_term

    @property
    def default_term(self) -> str:
        """The term for programs that name none: the current term or, if that is closed, preferably a published one."""
        history = self._follower.history
        current = self.current_term
        if current not in history.terms or history.terms[current].closed_seq is None:
            return current
        newest_first = sorted(open_terms(history, current), key=lambda name: -history.terms[name].opened_seq)
        candidates = (*upcoming_terms(history, current, time_zone.today()), *newest_first)
        return next(chain(filter(history.is_published, candidates), newest_first), current)

    @property
    def preselected_term(self) -> str:
        """The term for a page that has no date, and names no term."""
        return self.terms_for_page()[0]

    def terms_for_page(self, day: date | None = None) -> list[str]:
        """Return all terms but years, best first. A page that names no term takes the first that its reader may see.

        Terms that contain `day` come first, and then those that have not ended. Closed terms contain only past dates.
        """
        history = self._follower.history
        current = self.current_term
        today = time_zone.today()
        names = []
        if day is not None:
            names += [name for name, calendar in dated_terms(history, current).items() if day in calendar]
            names += terms_on(history, day, current, with_closed=day < today)
        if current not in history.terms and not self.has_ended(current):
            names.append(current)
        names += upcoming_terms(history, current, today)
        names.append(self.default_term)
        names += [name for name in reversed(history.terms) if not is_year(history, name)]
        return list(dict.fromkeys(names))

    def has_ended(self, term: str) -> bool:
        """Return whether a term is closed, or its last day is over."""
        term_history = self._follower.history.terms.get(term)
        if term_history is not None and term_history.closed_seq is not None:
            return True
        calendar = self.calendar(term)
        return calendar is not None and calendar.last < time_zone.today()

    def terms_for_date(self, day: date, *, with_years: bool = False) -> list[str]:
        """Return the terms that answer a program's question about a date: those that contain it, or else the default.

        Closed terms count only for past dates.
        """
        default = self.default_term
        is_past = day < time_zone.today()
        return terms_on(self._follower.history, day, default, with_closed=is_past, with_years=with_years) or [default]

    def term_for_times(self, times: str, default: str, hidden_terms: Collection[str] = ()) -> str:
        """Return the first open term, or else the year, that contains the dates of a search, or else `default`."""
        if not has_dated_meetings(times.strip()):
            return default
        history = self._follower.history
        for term in (default, *open_terms(history, self.current_term), *open_years(history)):
            if term not in hidden_terms and parse_times_input(times, self.calendar(term), get_translations("en")).hours:
                return term
        return default

    def catalog(self, term: str) -> Catalog:
        """Return a term's rooms; until it is opened, the configured ones."""
        term_history = self._follower.history.terms.get(term)
        return self._catalog if term_history is None else term_history.catalog

    def parts_of(self, term: str, room: str) -> Sequence[str]:
        """Return the parts of a joined room, or nothing for any other name."""
        return next((candidate.parts for candidate in self.catalog(term).current_rooms if candidate.id == room), ())

    def has_term(self, term: str) -> bool:
        return term in self._follower.history.terms or term in self._config.configured_terms

    def terms(self, selected: str | None = None) -> Sequence[str]:
        """Return the terms to offer, newest last. An unused initial term is offered only if current or `selected`."""
        offered = (selected, self._config.current_term, *(self._config.terms or ()))
        configured = [term for term in reversed(self._config.configured_terms) if term in offered]
        return list(dict.fromkeys((*self._follower.history.terms, *configured)))

    def calendar(self, term: str) -> TermCalendar | None:
        """Return a term's dates, or None if it has none."""
        return find_term_calendar(self._follower.history, term, self._calendars)

    def get_room_map(self, term: str, seq: int | None = None, hours: Hours = ()) -> RoomMap:
        """Return a term's room map, from today or as of event `seq`, for all week or for `hours`. Raises KeyError."""
        if not self.has_term(term):
            raise KeyError(term)
        self._displayed_terms.add(term)
        return self._cached_room_map(
            term, seq, hours, self._first_day_to_show(term) if seq is None else None, self._newest_seq(term)
        )

    def _newest_seq(self, term: str) -> int:
        """Return the newest event that can have changed a term. None does after its closing."""
        term_history = self._follower.history.terms.get(term)
        if term_history is not None and term_history.closed_seq is not None:
            return term_history.closed_seq
        return self._follower.history.seq

    def _first_day_to_show(self, term: str) -> date | None:
        """Return the day from which a term is shown, or None unless it is open and running."""
        term_history = self._follower.history.terms.get(term)
        is_open = term_history is not None and term_history.closed_seq is None
        return today_if_running(self.calendar(term), time_zone.today()) if is_open else None

    def grid_extent(self, term: str, *, with_held: bool = True) -> TimetableExtent | None:
        """Return the extent of a grid that fits all of a term's meetings (see `timetable_extent`)."""
        return self._cached_grid_extent(term, with_held, self._newest_seq(term))

    def has_only_all_week_requests(self, term: str) -> bool:
        """Return whether a term has requests for the whole week, and no meeting times that a calendar could show."""
        if self.grid_extent(term) is not None:
            return False
        return any(not requirements.hours for requirements in self._follower.history.distinct_requirements(term))

    def availability(self, term: str) -> Availability:
        """Return when a term's rooms are free. Those of a term that has not been opened always are."""
        if term not in self._follower.history.terms:
            return Availability(self._catalog, self.calendar(term))
        return self._cached_availability(term, self._follower.history.seq)

    def _build_room_map(self, term: str, seq: int | None, hours: Hours, today: date | None, _newest: int) -> RoomMap:
        if term in self._follower.history.terms:
            is_over = seq is None and self._follower.history.terms[term].closed_seq is not None
            closures = limited_closures(self._follower.history, term, seq, None if weeks_in(hours) else today)
            other_closures = self._other_closures(term) if seq is None else []
            closures = {**{closure.room: closure for closure in other_closures}, **closures}
            cells = self._build_cells(self._room_states(term, today, seq, hours), closures)
            return RoomMap(term, cells, True, is_over, hours, self.calendar(term), today, other_closures)
        cells = [RoomCell(room, FREE, False, None, None) for room in self._catalog.single_rooms]
        return RoomMap(term, cells, has_begun=False, hours=hours, calendar=self.calendar(term))

    def _other_closures(self, term: str) -> list[RoomClosure]:
        return [closure for _, closure in closures_of_other_terms(self._follower.history, term, time_zone.today())]

    def bookings(self, room_map: RoomMap, rooms: Collection[str] | None = None) -> Mapping[str, Sequence[BookedTimes]]:
        """Return the bookings of each occupied room, or of those among `rooms`, in weekly order.

        Past meetings are included only if the map is for stated dates.
        """
        if not room_map.has_begun:
            return {}
        today = None if weeks_in(room_map.hours) else room_map.today
        return bookings_of(self._follower.history, room_map.term, rooms, today=today, with_past=today is None)

    def has_sample_rooms(self, term: str) -> bool:
        """Return whether the term still uses the sample rooms, so that pages can prompt an operator to replace them."""
        term_history = self._follower.history.terms.get(term)
        return (
            self._catalog.is_sample
            if term_history is None
            else term_history.closed_seq is None and term_history.catalog.is_sample
        )

    def is_term_displayed(self, term: str) -> bool:
        """Return whether any page has requested the map of this term."""
        return term in self._displayed_terms

    def build_live_update(self, term: str) -> Mapping[str, object]:
        """Return a live update with the state of all rooms in an opened term. Raises KeyError.

        Adjacent rooms that look the same are run-length encoded, which keeps the update to a few hundred bytes.
        """
        rooms = self._room_states(term, self._first_day_to_show(term))
        runs = []
        for (state, request, is_mobile), run in groupby(rooms, key=itemgetter(*_LOOK)):
            runs.append([len(list(run)), state, is_mobile, ", ".join(self._occupying_program(request) or ())])
        counts = Counter((room.state, room.room.kind) for room in rooms)
        summaries = {language: _headline_from_counts(counts, get_translations(language)) for language in LANGUAGES}
        return {"about": f"campus/{term}", "runs": runs, "summary": summaries, "version": self.map_version(term)}

    def map_version(self, term: str) -> int:
        """Return a number that changes with the room list, the term's dates and the closures for some dates.

        A live update carries only the rooms' states, so an open map must be reloaded when any of these change.
        """
        history = self._follower.history
        if (term_history := history.terms.get(term)) is None:
            return 0
        own_closures = limited_closures(history, term, today=self._first_day_to_show(term)).values()
        closures = [(each.room, each.when.times, each.seq) for each in (*own_closures, *self._other_closures(term))]
        return crc32(repr((term_history.catalog_change_seqs, term_history.date_change_seqs, closures)).encode())

    def _room_states(
        self, term: str, today: date | None, seq: int | None = None, hours: Hours = ()
    ) -> Sequence[RoomState]:
        """Return the room states as of event `seq`; by default the current states, or the final ones if closed."""
        closed_seq = self._follower.history.terms[term].closed_seq
        rooms = self._follower.room_status.rooms(
            term, closed_seq - 1 if seq is None and closed_seq else seq, hours, today
        )
        return [room._replace(state=SHARED) if self._is_shared(room) else room for room in rooms] if hours else rooms

    def _is_shared(self, room: RoomState) -> bool:
        history = self._follower.history
        if room.state != TAKEN or (booking := history.find_booking(room.request)) is None:
            return False
        return bool(booking.hours or (booking.revision_seqs and schedule_of(history, booking.number).is_split))

    def _build_cells(self, rooms: Sequence[RoomState], closures: Mapping[str, RoomClosure]) -> Sequence[RoomCell]:
        numbers = {room.request for room in rooms}
        owners = {number: self._occupying_program(number) for number in numbers}
        return [
            RoomCell(room, state, is_mobile, owners[request], request, closures.get(room.id))
            for room, state, request, is_mobile in rooms
        ]

    def _occupying_program(self, number: int | None) -> OccupyingProgram | None:
        if (booking := self._follower.history.find_booking(number)) is None:
            return None
        return OccupyingProgram(booking.requirements.name or booking.program, booking.faculty)


class LabeledRoom(NamedTuple):
    """A room ready for rendering.

    `title` is its translated tooltip, such as `B01-C01, aula, ocupada, Física, Ciencias, 40 puestos, proyector`.
    `features_text` repeats the part about capacity and features.
    """

    cell: RoomCell
    title: str
    is_match: bool
    features_text: str


class RoomFilter(NamedTuple):
    """A room search: text in the title or building name, minimum capacity, and state.

    `when` holds the meeting times as typed.
    """

    words: str = ""
    seats: int = 0
    state: str = ""
    when: str = ""

    def matches_text_and_capacity(self, cell: RoomCell, title: str) -> bool:
        """Return whether a room matches the search text and the minimum capacity."""
        is_found = not self.words or fold_for_search(self.words) in fold_for_search(f"{title}, {cell.room.building}")
        return is_found and cell.room.seats >= self.seats

    def matches_state(self, cell: RoomCell) -> bool:
        """Return whether a room matches the state filter."""
        return self.state in ("", cell.state, MOBILE if cell.is_mobile else "")


EVERY_ROOM: Final = RoomFilter()


class MapBuilding(NamedTuple):
    """A building on the map. `matching_cells` lists the rooms that match the search's text and capacity."""

    name: str
    rooms: Sequence[LabeledRoom]
    matching_cells: Sequence[RoomCell]

    @property
    def free_room_count(self) -> int:
        """The number of free rooms that match the search."""
        return sum(cell.state == FREE for cell in self.matching_cells)


def group_rooms_by_building(
    room_map: RoomMap, translate: Translations, search: RoomFilter = EVERY_ROOM
) -> Sequence[MapBuilding]:
    """Group a room map's rooms by building and apply the search, ready for the template rooms/macros.html.

    campus.js applies the same search rules while the user types.
    """
    buildings = []
    for name, cells in groupby(room_map.cells, key=lambda cell: cell.room.building):
        rooms, matching_rooms = [], []
        for cell in cells:
            title, features = _room_tooltip(cell, translate)
            if fits := search.matches_text_and_capacity(cell, title):
                matching_rooms.append(cell)
            rooms.append(LabeledRoom(cell, title, fits and search.matches_state(cell), features))
        buildings.append(MapBuilding(name, rooms, matching_rooms))
    return buildings


@lru_cache(maxsize=2 * len(LANGUAGES) * ROOMS_MAX)
def _room_tooltip(cell: RoomCell, translate: Translations) -> tuple[str, str]:
    """Return a room's tooltip, and the part of it that describes capacity, features and closures."""
    reservation = (
        [translate("rooms.kept", faculties=", ".join(map(str, cell.room.kept_for)))] if cell.room.kept_for else []
    )
    closed = (
        [translate("placements.closed_then", when=closure_in_words(cell.closure, translate))] if cell.closure else []
    )
    features = ", ".join((translate("reason.seats", count=cell.room.seats), *cell.room.labels, *reservation, *closed))
    appearance = translate.table("rooms.kinds")[cell.room.kind], translate.table("rooms.states")[cell.display_state]
    return ", ".join((cell.room.id, *appearance, *(cell.owner or ()), features)), features


def free_rooms_headline(room_map: RoomMap, translate: Translations) -> Markup:
    """Return the headline that counts the free rooms, mentioning the searched times if there are any."""
    counts = Counter((cell.state, cell.room.kind) for cell in room_map.cells)
    if not room_map.hours:
        return _headline_from_counts(counts, translate)
    free_text = _headline_from_counts({key: count for key, count in counts.items() if key[0] != SHARED}, translate)
    key = "rooms.in_weeks" if weeks_in(room_map.hours) else "rooms.then"
    return translate.translate_html(
        key, when=requested_times_in_words(room_map.hours, room_map.calendar, translate), summary=free_text
    )


def _headline_from_counts(counts: Mapping[tuple[str, str], int], translate: Translations) -> Markup:
    """Build the room map's headline from the room counts by state and room type."""
    classrooms = counts.get((FREE, CLASSROOM), 0)
    labs = counts.get((FREE, LAB), 0)
    held_count = counts.get((HELD, CLASSROOM), 0) + counts.get((HELD, LAB), 0)
    rooms = room_counts_in_words(translate, classrooms, labs, is_whole=classrooms + labs > 1)
    sentences = [translate.translate_html("rooms.summary", count=classrooms + labs, rooms=rooms)]
    if held_count:
        sentences.append(translate.translate_html("rooms.held", count=held_count))
    if shared_count := counts.get((SHARED, CLASSROOM), 0) + counts.get((SHARED, LAB), 0):
        if not classrooms + labs + held_count:
            return translate.translate_html("rooms.only_shared", count=shared_count)
        sentences.append(translate.translate_html("rooms.shared", count=shared_count))
    return Markup(" ").join(sentences)


def room_map_for_request(request: Request, map_builder: RoomMapBuilder) -> RoomMap:
    """Return the room map for the term and meeting times in the query string. An unknown term raises a 404."""
    params = request.query_params
    translate = translations_for(request)
    term = params.get("periodo")
    if term is None:
        term = map_builder.term_for_times(params.get("cuando", ""), map_builder.preselected_term)
    try:
        return map_builder.get_room_map(
            term, hours=parse_times_input(params.get("cuando", ""), map_builder.calendar(term), translate).times
        )
    except KeyError:
        raise HTTPException(404, translate("rooms.no_term", term=term)) from None


def term_query_prefix(room_map: RoomMap, map_builder: RoomMapBuilder) -> str:
    """Return a query string prefix that selects the map's term, ready for more parameters."""
    return "?" if room_map.term == map_builder.preselected_term else f"?{urlencode({'periodo': room_map.term})}&"


def publish_history_update(hub: LiveUpdateHub, map_builder: RoomMapBuilder, change: HistoryUpdate) -> None:
    """Publish the live updates for a change of the read model.

    `campus/TERM` carries the state of all rooms if a page has drawn the term's map. Otherwise, like `request/NUMBER`
    and `log/`, it only signals that something changed.
    """
    for term in change.terms:
        if map_builder.is_term_displayed(term):
            hub.publish_lazily(f"campus/{term}", partial(map_builder.build_live_update, term))
        else:
            hub.publish({"about": f"campus/{term}"})
    for number in change.requests:
        hub.publish({"about": f"request/{number}"})
    if change.has_term_event:
        hub.publish({"about": "request/"})  # matches every request
    hub.publish({"about": "log/", "seq": change.seq})
