"""Why a step may lack its effect, or a row may conflict."""

from collections import Counter
from itertools import combinations

from tests.laws.campus import SEATS
from tests.laws.course_list import changed_aspects, overlap, times_of_row
from tests.laws.exceptions.table import allows
from tests.laws.story import UNDOS
from tests.laws.timetable import DETAILS, PEOPLE, ROOM, SIZE, TIME, partners_of, week_of

EXAM_WEEKS = 3
"""A row with at most this many weeks counts as an exam."""


@allows("effect", "a feature that a move has waived stays waived")
def _(case):
    if case.kind != "require_feature":
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(case.booking_before(each).requirements.needs for each in own)


@allows("seats", "the user gives up the room, or names one that is too small")
def _(case):
    names_room = case.step.get("room") in (*case.change.action.words, *case.change.action.call)
    return names_room or case.kind in ("book_exam", "release_room", "undo_offer", *UNDOS)


@allows("effect complete last_list", "no room is free for the row")
def _(case):
    # A missing member stays in a class whose change is refused, but a listed section must never vanish.
    if not case.class_rows or (case.rows and case.law == "complete"):
        return False
    # A row without a room has all its other values, unless its change is refused as a whole.
    if case.aspect != ROOM and not case.has_unchanged_booking:
        return False
    rows, history = case.class_rows, case.story.campus.history
    meetings = [each for each in (*case.change.before, *case.change.after) if each.section in case.sections]
    bookings = [history.booking_by_number(number) for number in {each.number for each in meetings}]
    # Bookings keep the values of the columns that a list omits.
    size = max([case.class_size, *(each.requirements.seats for each in bookings if "Students" not in case.columns)])
    size = max([size, *(fact.value for fact, _ in case.edits if fact.aspect == SIZE)])
    needs = any(row.get("Needs") for row in rows) or any(each.requirements.needs for each in bookings)
    kinds = {bool(row.get("Labs")) for row in rows}
    kinds |= {bool(each.parameters.labs) for each in bookings if "Labs" not in case.columns}
    # A replacement is requested while the old booking still has its room.
    identities = {(each.faculty_id, bool(each.parameters.labs)) for each in bookings}
    is_amended = len(rows) == 1 and identities <= {(rows[0]["Faculty"], is_lab) for is_lab in kinds}
    options = (case.free_rooms(rows, is_lab=is_lab, needs=needs, is_own_room_free=is_amended) for is_lab in kinds)
    # All parts of a replacement need a room at once.
    parts = {(row["Hours"], row.get("Room") or row.get("Taught with") or index): row for index, row in enumerate(rows)}
    needed = max(sum(overlap(one, other) for other in parts.values()) for one in parts.values())
    return any(sum(SEATS[room] >= size for room in rooms) < needed for rooms in options)


@allows("effect conflict", "the named room is unavailable")
def _(case):
    for row in case.class_rows if "--keep-rooms" in case.options else ():
        is_lab = bool(row.get("Labs")) or case.keeps_value("Labs")
        needs = any(each.get("Needs") for each in case.class_rows) or case.keeps_value("Needs")
        # A section's rows that name one room are one booking.
        own = [each for each in case.class_rows if each.get("Room") == row.get("Room")]
        # Another part of the section, even an absent one, may be in the room.
        is_whole = not any(one.overlaps(*other.time) for one, other in combinations(case.after, 2))
        rooms = case.free_rooms(own, is_lab=is_lab, needs=needs, is_own_room_free=is_whole)
        if row.get("Room") and (row["Room"] not in rooms or SEATS[row["Room"]] < case.class_size):
            return True
    return False


@allows("effect", "a meeting that was enlarged by hand stays out of a named room that is too small")
def _(case):
    named = {row["Room"] for row in case.rows if row.get("Room")}
    if case.aspect != ROOM or SIZE not in case.edited_aspects or not named:
        return False
    elsewhere = [each for each in case.change.coming(case.after) if named.isdisjoint(each.rooms)]
    seats = max(SEATS[room] for room in named)
    return elsewhere and all(each.rooms and each.size > seats and each in case.before for each in elsewhere)


@allows("effect", "a room that was named before rooms were kept moves no booking")
def _(case):
    return case.aspect == ROOM and any(
        row.get("Room") in case.story.waived_rooms[each] for each in case.sections for row in case.rows
    )


@allows("effect", "overlapping rows that are not parallel classes form one meeting")
def _(case):
    def minutes(times):
        irregular_weeks = case.story.edits.irregular_weeks(case.section)
        regular = [time for time in times if week_of(time[0]) not in irregular_weeks]
        return {(day, minute) for day, start, end in regular for minute in range(start, end, 30)}

    booked = minutes(each.time for each in case.change.coming(case.after) if each.day not in case.story.holidays)
    return case.aspect == TIME and case.has_parallel_rows and booked == minutes(case.change.wanted_times(case.rows))


@allows(
    "named past twice cancelled edits mail effect last_list",
    "without its CRN, a row with a new faculty and new times is another section",
    ends_history=True,
)
def _(case):
    faculties = {case.booking_before(each).faculty_id for each in case.before}
    latest = case.change.coming(case.before) or case.before
    shares_times = any(each.overlaps(*time) for each in latest for row in case.rows for time in times_of_row(row))
    is_transferred = faculties and case.rows and case.rows[0]["Faculty"] not in faculties
    return is_transferred and "CRN" not in case.columns and not shares_times


@allows("effect", "only --again retries an unchanged row that got no room")
def _(case):
    was_denied = not all(each.rooms for each in case.change.coming(case.before))
    known = {column for row in case.former_rows for column in row}
    # A column that returns has changed only if it has a new value.
    earlier = {pair for row in case.story.earlier_rows[case.section] for pair in row.items()}
    rows = [
        {
            name: value
            for name, value in row.items()
            if name not in ("Room", "Taught with") and (name in known or (value and (name, value) not in earlier))
        }
        for row in case.rows
    ]
    if case.change.wanted_times(case.rows) == case.change.wanted_times(case.former_rows):  # past weeks do not count
        rows = [{name: value for name, value in row.items() if name not in ("Weeks", "Dates")} for row in rows]
    is_unchanged = (
        rows and case.former_rows and changed_aspects(case.former_rows, rows, case.story.today) <= {DETAILS, PEOPLE}
    )
    # Another part of the section may have changed.
    denied = [each for each in case.change.coming(case.after) if not each.rooms]
    own = [row for row in rows if any(each.time in times_of_row(row) and each in case.before for each in denied)]
    if case.aspect == ROOM and (case.rows[1:] or case.former_rows[1:]) and own:
        is_unchanged = is_unchanged or any(
            changed_aspects([old], [row], case.story.today) <= {DETAILS, PEOPLE}
            for row in own
            for old in case.story.earlier_rows[case.section]
        )
    return was_denied and is_unchanged and "--again" not in case.options


@allows("effect conflict", "without --release-missing, the absent parts and members of a class stay")
def _(case):
    if not case.rows or "--release-missing" in case.options:
        return False
    meetings = case.change.coming(case.before)
    part_count = len({each.number for each in meetings})
    booked = Counter(each.time for each in meetings)
    has_further_meetings = booked > Counter(case.change.wanted_times(case.rows))
    if case.has_parallel_rows:
        has_further_meetings = booked.keys() > case.change.wanted_times(case.rows)
    lacks_part = (part_count > 1 and has_further_meetings) or part_count > len(case.rows)
    return lacks_part or case.sections - case.listed.sections.keys()


@allows(
    "effect conflict",
    "without --release-missing, a change between a class and one of its weeks is unclear",
    skips_section=True,
)
def _(case):
    if "--release-missing" in case.options or case.after != case.before:
        return False
    for section in case.sections:  # the members of a cross-listed class share a conflict
        rows = case.listed_rows(section)
        fewer, more = sorted(map(_weeks_of, (case.story.rows.get(section, ()), rows)), key=len)
        is_one_week = len(fewer) == 1 < len(more)
        is_like_exam = len(fewer) <= EXAM_WEEKS < len(more) and len(fewer & more) == 1
        booked = [each for each in case.change.before if each.section == section]
        shares_meeting = any(each.overlaps(*time) for each in booked for row in rows for time in times_of_row(row))
        if (is_one_week or is_like_exam) and shares_meeting:
            return True
    return False


@allows("effect", "without --release-missing, a class stays beside one week at other times, which may be its exam")
def _(case):
    if "--release-missing" in case.options or case.aspect != TIME:
        return False
    is_like_exam = len(_weeks_of(case.rows)) == 1 and len(_weeks_of(case.former_rows)) > EXAM_WEEKS
    old, new = ({each.time for each in case.change.coming(side)} for side in (case.before, case.after))
    wanted = case.change.wanted_times(case.rows)
    return is_like_exam and old.isdisjoint(wanted) and new == old | wanted


def _weeks_of(rows):
    return {week_of(day) for row in rows for day, _, _ in times_of_row(row)}


@allows("effect conflict", "without --release-missing, a move among several parts is unclear")
def _(case):
    for section in case.sections if case.rows and "--release-missing" not in case.options else ():
        rows, meetings = case.listed_rows(section), [each for each in case.change.before if each.section == section]
        booked = {each.time for each in case.change.coming(meetings)}
        has_moved = booked != case.change.wanted_times(rows) or case.has_parallel_rows
        if rows and meetings and has_moved and (rows[1:] or len({each.number for each in meetings}) > 1):
            return True
    return False


@allows("conflict", "a new instructor needs an account if the former one had one")
def _(case):
    names = {row["Instructor"] for row in case.class_rows if "Instructor" in row}
    return case.keeps_value("accounts") and any(names - {each.details[2]} for each in case.before if each.details[2])


@allows("effect conflict last_list", "a row that is over does not replace a booking that has met", ends_history=True)
def _(case):
    if not case.rows or case.change.wanted_times(case.rows):
        return False
    bookings = list(map(case.booking_before, case.before))
    identities = {(row["Faculty"], bool(row.get("Labs"))) for row in case.rows}
    return len(case.sections) > 1 or any(
        (each.faculty_id, bool(each.parameters.labs)) not in identities for each in bookings
    )


@allows("effect last_list", "a single date cannot move into the past")
def _(case):
    return len(case.before) == 1 and case.rows and not case.change.wanted_times(case.rows)


@allows("conflict", "an import does not change a class that is over")
def _(case):
    return case.before and not case.change.coming(case.before)


@allows(
    "mail effect conflict last_list", "a row with a new name and new times may be another course", ends_history=True
)
def _(case):
    coming = case.change.coming(case.before)
    has_new_name = case.rows and any(not each.details[0].startswith(case.rows[0]["Course"] + " ") for each in coming)
    has_new_name = has_new_name or (
        case.rows and not coming and any(row["Course"] != case.rows[0]["Course"] for row in case.former_rows)
    )
    return has_new_name and {each.time for each in coming} != case.change.wanted_times(case.rows)


@allows(
    "named cancelled effect conflict complete last_list mail twice",
    "a list covers only its own faculties",
    ends_history=True,
)
def _(case):
    former = {case.booking_before(each).faculty_id for each in case.change.coming(case.before) or case.before}
    # Its meetings may all be cancelled, or be booked by the faculty of a cross-listed section.
    if case.partners or not case.change.coming(case.before):
        former.update(row["Faculty"] for row in case.former_rows)
    return case.rows and former - case.listed.covered_faculties(case.section)


@allows("last_list", "bookings keep the values of an omitted column")
def _(case):
    column = {SIZE: "Students", PEOPLE: "accounts", TIME: "Weeks"}[case.aspect]
    return case.keeps_value(column)


@allows("last_list", "sections stay combined until their rows separate them")
def _(case):
    was_combined = partners_of({case.section}, case.change.coming(case.change.before)) != {case.section}
    is_unstated = "--cross-listed" not in case.options or any(map(case.keeps_value, ("Room", "Taught with")))
    return was_combined and is_unstated and case.aspect in (SIZE, PEOPLE)
