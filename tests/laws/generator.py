"""Draw steps. Each history enables some features, and aims most of its steps at one section."""

import inspect
from copy import deepcopy
from datetime import date, datetime, time, timedelta
from random import Random

from tests.laws.campus import FIRST_DAY, LAST_DAY, SEATS
from tests.laws.course_list import MIXED, RANGE, SINGLE_DATES, WEEKDAYS, section_of_row, with_dates
from tests.laws.timetable import EXAM, week_of
from tests.laws.use_cases import UseCases

FIXED_SEEDS = range(100)
COURSES, PEOPLE = ("Art", "Biology", "Civics", "Drama", "Ethics", "French"), ("ana", "bo", "cy")
HOURS = ("Mo 8-10", "Mo 8-10", "Mo 9-11", "Mo 10-12", "We 8-10", "Mo We 8-10", "Mo We 8-11", "Fr 10-12")
OPTIONAL_COLUMNS = ("CRN", "Weeks", "Room", "accounts", "Instructor", "Needs", "Labs", "Status", "Taught with")
OPTIONS = ("--release-missing", "--keep-rooms", "--cross-listed", "--replace", "--again", "--move", "--apart")
LIST_FEATURES = (
    "several rows",
    "parallel groups",
    "two faculties",
    "exam lists",
    "partial lists",
    "changing columns",
    "changing options",
    "renames",
)
DATE_FEATURES = "holiday", "dates in breaks", "only coming dates"
SPELLINGS = "", RANGE, SINGLE_DATES, SINGLE_DATES, MIXED
EDIT_WEIGHTS = {"resize": 3, "reschedule": 3, "move_meeting": 3, "cancel": 2, "hand_over": 1, "change_hours": 1}
"""The edits of a history in which lists and edits alternate."""
ROW_EDITS = "clock", "clock", "faculty", "faculty", "divide", "member", "drop", "same field"
RISKY_ROW_EDITS = {"reschedule": ("faculty", "faculty", "same field"), "resize": ("clock", "divide", "same field")}
"""The changes of a row that are most likely to lose each kind of edit."""
COLUMN_OF_EDIT = {"resize": "Students", "hand_over": "accounts", "move_meeting": "Room", "move_room": "Room"}
WEIGHTS_BY_FEATURE = {
    "API": {"import_rows": 2, "resize_by_api": 0.5, "hold": 1},
    "undo": {"undo_import": 3, "undo_correction": 3},
    "bookings": {"book": 1.5, "release": 1, "release_room": 0.5, "dismiss": 2},
    "changes": {"resize": 1, "require_feature": 1, "rename": 0.5, "change_hours": 2, "change_last_day": 0.7},
    "lecturers": {"hand_over": 1, "substitute": 1},
    "meetings": {"cancel": 3, "restore": 4, "reschedule": 1.5, "move_meeting": 2, "swap_meeting": 3},
    "rooms": {"move_room": 1.5, "swap_rooms": 1.5, "close_room": 2, "reopen_room": 2},
    "offers": {"accept_offer": 5, "undo_offer": 3},
    "exams": {"book_exam": 2, "resize_exam": 3},
    "requests": {"set_rules": 4, "ask": 5, "approve": 12, "reject": 12, "withdraw": 6},
    "interruptions": {"import_after_crash": 6},
    "calendar": {"add_holiday": 1, "close_term": 8},
}
KINDS = ("import_list", *(kind for weights in WEIGHTS_BY_FEATURE.values() for kind in weights))


class Generator:
    step_count = 16

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.features = set(self._some(LIST_FEATURES, 0.4))
        self.weights = {"import_list": random.choice((3, 8, 20))}
        for feature in self._some(WEIGHTS_BY_FEATURE, 0.35):
            self.weights |= WEIGHTS_BY_FEATURE[feature]
        self.columns = ["Faculty", "Course", "Section", "Students", "Hours", *self._some(OPTIONAL_COLUMNS, 0.45)]
        self.columns += ["accounts"] * ("accounts" not in self.columns and random.random() < 0.5)
        self.options = self._some(OPTIONS[:3], 0.6) + self._some(OPTIONS[3:], 0.15)
        self.courses = COURSES[: random.randint(2, len(COURSES))]
        self.rows, self.exam_rows = [self._row(course) for course in self.courses], []
        self.last_meeting = None
        self.now = datetime.combine(FIRST_DAY + timedelta(random.choice((-7, -7, 0, 7))), time(7))
        self.last_step = {}
        self.omitted_days = set()
        self.features.update(self._some(("dates", "alternating edits"), 0.3))
        if "dates" in self.features:
            self.features.update(self._some(DATE_FEATURES, 0.5))
            self.columns = list(dict.fromkeys((*self.columns, "Weeks", "Dates")))
        if "alternating edits" in self.features:
            self._favor_replacements()

    def _favor_replacements(self):
        """Give the lists what it takes to divide, combine and transfer classes, and leave rooms free for that."""
        self.columns = list(dict.fromkeys((*self.columns, *self._some(("Room", "CRN"), 0.8))))
        self.options = sorted({*self.options, *self._some(("--keep-rooms", "--cross-listed"), 0.6)})
        self.rows = self.rows[:3]
        for row in self.rows:
            row["Students"] = self.random.choice((20, 25))

    def next_time(self):
        hours = self.random.choice((0.1, 0.1, 1, 2, 22, 25, 48, 120, 168))
        self.now += timedelta(hours=hours if self.now.date() < LAST_DAY - timedelta(12) else 0.1)
        self.now += timedelta(hours=24 + 7 - self.now.hour if self.now.hour > 14 else 0)  # classes meet by day
        return f"{self.now:%Y-%m-%d %H:%M}"

    def next_step(self, story, is_last):
        if "holiday" in self.features and not self.last_step:
            kind = "add_holiday"
            values = {"day": str(FIRST_DAY + timedelta(weeks=self.random.randint(2, 5)))}
        else:
            kind, targets = self._choose_kind(story, is_last)
            values = self._list(story) if kind.startswith("import") else self._values(kind, story, targets)
        if kind == "import_rows" and "Dates" in values["columns"]:  # JSON rows have other fields for dates
            kind = "import_list"
        values |= {"choice": self.random.randrange(4)} if kind == "import_after_crash" else {}
        names = list(inspect.signature(getattr(UseCases, kind)).parameters)[1:]
        self.last_step = {"at": story.campus.now, "kind": kind, **{name: values[name] for name in names}}
        return self.last_step

    def _choose_kind(self, story, is_last):
        weights = self.weights
        if "alternating edits" in self.features and self.random.random() < 0.7:
            weights = {"import_list": 1} | (EDIT_WEIGHTS if "rows" in self.last_step else {})
        targets = {kind: self._targets(kind, story, is_last) for kind in weights}
        kinds = [kind for kind in weights if targets[kind]] if story.rows else ["import_list"]
        [kind] = self.random.choices(kinds, [weights[kind] * _promise(kind, story, targets[kind]) for kind in kinds])
        return kind, targets[kind]

    def _some(self, choices, share):
        return [choice for choice in choices if self.random.random() < share]

    # -- Lists

    def _cell(self, column, course):
        choices = {
            "Faculty": (1, 1, 2) if "two faculties" in self.features else (1,),
            "Course": (course, f"{course[:3]}istry")
            if "renames" in self.features and "CRN" in self.columns
            else (course,),
            "Students": (20, 20, 25, 45, 45, 80, 80, 200),
            "Hours": HOURS,
            "Weeks": ("", "", "", "1-4", "3-6", "2-3", "5-5"),
            "Room": ("", "Small", "Medium", "Large", "Large"),
            "accounts": ("", *(f"{person}@example.edu" for person in PEOPLE * 2)),
            "Needs": ("", "", "", "", "pc"),
            "Labs": ("", "", "", "", "", 1),
            "Status": ("", "", "", "", "Cancelled"),
            "Taught with": ("", "X1"),
            "Dates": SPELLINGS,
        }
        return self.random.choice(choices[column])

    def _row(self, course, section="01"):
        row = {"Course": course, "Section": section, "CRN": 50_000 + 10 * COURSES.index(course) + int(section)}
        for column in ("Faculty", "Students", "Hours", "Weeks", "Room", "accounts", "Needs", "Labs", "Taught with"):
            row[column] = self._cell(column, course)
        return row | {"Dates": self._cell("Dates", course)}

    def _edit_rows(self):
        random = self.random
        row = random.choice([each for each in self.rows if each["Course"].startswith("Art")] or self.rows)
        row = row if random.random() < 0.6 else random.choice(self.rows)
        own = [each for each in self.rows if section_of_row(each) == section_of_row(row)]
        edit = random.choice(
            (
                "cell",
                "cell",
                "cell",
                "row cell",
                "row cell",
                "drop",
                "add",
                "join",
                *sorted(self.features & {"several rows", "parallel groups"}) * 2,
            )
        )
        if edit == "cell":
            column = random.choice([name for name in self.columns if name not in ("CRN", "Section", "Instructor")])
            value = self._cell(column, next(course for course in COURSES if course[:3] == row["Course"][:3]))
            for each in [row] if column == "Hours" else own:
                each[column] = value
        elif edit == "row cell":
            column = random.choice(
                [name for name in ("Hours", "Weeks", "Room", "accounts", "Status") if name in self.columns]
            )
            row[column] = self._cell(column, "")
        elif edit == "drop" and len(self.rows) > 1:
            self.rows.remove(row)
        elif edit == "add":
            new = self._row(random.choice(self.courses), random.choice(("01", "02")))
            self.rows += [new] * all(section_of_row(each) != section_of_row(new) for each in self.rows)
        elif edit == "join":
            other = random.choice(self.rows)
            other["Taught with"], other["Room"] = "X1", other["Room"] or "Large"
            row |= {column: other[column] for column in ("Hours", "Weeks", "Room", "Taught with")}
        elif edit in ("several rows", "parallel groups") and len(own) < 3:
            hours = (
                row["Hours"]
                if edit == "parallel groups"
                else random.choice(("Tu 8-10", "Th 10-12", "We 8-10", "Mo 9-11"))
            )
            self.rows.append(
                row
                | {column: self._cell(column, "") for column in self._some(("Room", "accounts"), 0.7)}
                | {"Hours": hours}
            )

    def _edit_rows_of_edited_class(self, section):
        """Independent edits would seldom amend or replace a class while its edit by hand is in force."""
        own = [row for row in self.rows if section_of_row(row) == section]
        if not own:
            return
        edit = self.random.choice(ROW_EDITS + 2 * RISKY_ROW_EDITS.get(self.last_step["kind"], ()))
        if edit == "clock":
            clock = self.random.choice(("8-10", "9-11", "10-12"))
            for row in own:
                row["Hours"] = f"{row['Hours'].rpartition(' ')[0]} {clock}"
        elif edit == "faculty":
            for row in own:
                row["Faculty"] = 3 - row["Faculty"]
        elif edit == "divide":
            self._divide(own[0])
        elif edit == "member":
            self._add_or_remove_member(own[0])
        elif edit == "drop":
            self.rows = [row for row in self.rows if row not in own] or self.rows
        else:
            self._change_edited_field(own)

    def _divide(self, row):
        """Give one weekday of a class another room. A class with only one weekday gets a second."""
        first_day, *other_days, clock = row["Hours"].split()
        rooms = self.random.sample(("Medium", "Large"), 2)
        row |= {"Hours": f"{first_day} {clock}", "Room": rooms[0]}
        self.rows.append(row | {"Hours": f"{' '.join(other_days) or 'Th'} {clock}", "Room": rooms[1]})

    def _add_or_remove_member(self, row):
        others = [each for each in self.rows if section_of_row(each) != section_of_row(row)]
        members = [each for each in others if each["Taught with"] and each["Hours"] == row["Hours"]]
        if members and row["Taught with"]:
            self.rows.remove(members[0])
        elif others:
            row |= {"Taught with": "X1", "Room": row["Room"] or "Large"}
            member = self.random.choice(others)
            member |= {column: row[column] for column in ("Hours", "Weeks", "Dates", "Room", "Taught with")}

    def _change_edited_field(self, rows):
        """Let a list catch up with a cancelled or rescheduled meeting, or draw another value for the edited field."""
        kind = self.last_step["kind"]
        if "dates" in self.features and kind in ("cancel", "reschedule"):
            self.omitted_days.add(date.fromisoformat(self.last_step["meeting"][1]))
            if kind == "reschedule":
                text, clock = self.last_step["when"].split()
                day = date.fromisoformat(text)
                cells = {"Hours": f"{WEEKDAYS[day.weekday()]} {clock}", "Weeks": f"{week_of(day)}-{week_of(day)}"}
                self.rows.append(rows[0] | cells | {"Dates": SINGLE_DATES})
            return
        column = COLUMN_OF_EDIT.get(kind, "Hours")
        value = self._cell(column, "")
        for row in rows[:1] if column == "Hours" else rows:
            row[column] = value

    def _with_dates(self, rows, story):
        """Replace each row's spelling by its dates. A row that has none left is omitted."""
        first_day = story.today if "only coming dates" in self.features else date.min
        omitted_days = self.omitted_days | (set() if "dates in breaks" in self.features else story.holidays)
        dated_rows = []
        for row in rows:
            if not row["Dates"]:
                dated_rows.append(row)
                continue
            dated = with_dates(row, row["Dates"], omitted_days, first_day)
            if dated["Dates"]:
                dated_rows.append(dated)
        # Below a dated row, a row without a date on the same weekday is refused, because it may mean that date.
        dated_rows.sort(key=lambda row: bool(row["Dates"]))
        return dated_rows or [row | {"Dates": ""} for row in rows]

    def _exam_list(self, story):
        random = self.random
        course = random.choice(self.courses)
        day, hours = self._when(story).split()
        row = {
            "Faculty": 1,
            "Course": course,
            "Section": "01",
            "Students": random.choice((25, 45, 75, 120)),
            "Title": EXAM,
            "Date": day,
            "Hours": hours,
        }
        self.exam_rows = [*self._some([each for each in self.exam_rows if each["Course"] != course], 0.8), row]
        return deepcopy({"rows": self.exam_rows, "columns": list(row), "options": self.options})

    def _list(self, story):
        random = self.random
        if "changing options" in self.features and random.random() < 0.4:
            self.options = sorted(set(self.options) ^ {random.choice(OPTIONS)})
        if "exam lists" in self.features and random.random() < 0.3:
            return self._exam_list(story)
        if "changing columns" in self.features and random.random() < 0.3:
            column = random.choice(("Students", *OPTIONAL_COLUMNS[1:]))
            self.columns = [each for each in self.columns if each != column] + [column] * (column not in self.columns)
        for _ in range(random.choice((0, 1, 1, 1, 2, 3))):
            self._edit_rows()
        if "meeting" in self.last_step and random.random() < 0.7:
            self._edit_rows_of_edited_class(self.last_step["meeting"][0])
        elif story.cancelled and random.random() < 0.6:
            self._edit_rows_of_edited_class(story.cancelled[-1].section)
        rows, options = self.rows, self.options
        if "partial lists" in self.features and random.random() < 0.3:
            rows, options = self._some(rows, 0.6) or rows, [each for each in options if each != "--release-missing"]
        if "dates" in self.features:
            rows = self._with_dates(rows, story)
        rows = [row | {"Instructor": row["accounts"].partition("@")[0].title()} for row in rows]
        rows = [{name: value for name, value in row.items() if value and name in self.columns} for row in rows]
        return {"rows": rows, "columns": list(self.columns), "options": list(options)}

    # -- Changes by hand

    def _targets(self, kind, story, is_last):
        """Return the meetings at which a step can be aimed or, if it needs none, whether it makes sense now."""
        history = story.campus.history
        is_possible = {
            "set_rules": not story.has_rules,
            "ask": story.has_rules,
            "close_term": is_last,
            "reopen_room": bool(story.displaced),
            "undo_import": "import" in story.undoable,
            "undo_correction": "correction" in story.undoable,
        }
        if kind in is_possible or "meeting" not in inspect.signature(getattr(UseCases, kind)).parameters:
            return is_possible.get(kind, True)
        if kind == "restore":
            return story.cancelled
        targets = []
        for number in dict.fromkeys(each.number for each in story.timetable):
            booking = history.booking_by_number(number)
            is_suitable = {
                **dict.fromkeys(("approve", "reject", "withdraw"), booking.is_pending_request),
                **dict.fromkeys(("dismiss", "accept_offer"), booking.state == "denied"),
                "undo_offer": booking.state == "confirmed" and booking.transaction_id in story.offer_ids,
                "resize_exam": booking.state == "confirmed" and booking.headcount,
                "resize_spread": booking.state == "confirmed" and not booking.room_count,
            }
            if is_suitable.get(kind, booking.state == "confirmed" and not (booking.headcount and "resize" in kind)):
                targets += [each for each in story.timetable if each.number == number]
        if kind.startswith("swap"):
            targets = [each for each in targets if _neighbors(story, each)]
        # Users sometimes correct what is over.
        return targets if self.random.random() < 0.1 else [each for each in targets if each.day >= story.today]

    def _when(self, story):
        day = max(story.today, FIRST_DAY) + timedelta(self.random.randint(1, 10))
        day = min(
            day + timedelta(-day.weekday() % 7 if day.weekday() > 4 or self.random.random() < 0.5 else 0), LAST_DAY
        )
        return f"{day} {self.random.choice(('8:00-10:00', '10:00-12:00', '14:00-16:00'))}"

    def _values(self, kind, story, targets):
        random, when = self.random, self._when(story)
        values = {
            "name": f"{random.choice((*self.courses, 'Yoga', 'Yoga', 'Zumba', 'Zumba'))} 01",
            "size": random.choice(
                (60, 75, 120) if "exam" in kind else (20, 45, 80, 200) if "resize" in kind else (20, 45)
            ),
            "hours": random.choice(HOURS),
            "when": when,
            "day": when.split()[0],
            "room": random.choice(sorted(story.displaced) if kind == "reopen_room" else list(SEATS)[:3]),
            "rooms": random.sample(list(SEATS)[:3], 2),
            "person": f"{random.choice(PEOPLE)}@example.edu",
            "scope": random.choice(("", "on", "from")),
            "by_page": random.random() < 0.5,
            "choice": random.randrange(6),
        }
        if isinstance(targets, list):
            if kind == "swap_meeting" and random.random() < 0.9:
                targets = _swappable(story, targets) or targets
            # Most faults need several changes of the same class, and some of the same meeting.
            favorites = [each for each in targets if each.section.startswith("Art")] if random.random() < 0.6 else []
            recent = [each for each in targets if [each.section, str(each.day), each.start] == self.last_meeting]
            target = random.choice((recent if random.random() < 0.5 else []) or favorites or targets)
            if kind == "swap_rooms":
                values["room"] = random.choice(_neighbors(story, target))
            values["meeting"] = self.last_meeting = [target.section, str(target.day), target.start]
        return values


def _promise(kind, story, targets):
    """Favor the steps that seldom succeed while their targets would fit another room."""
    if kind == "accept_offer":
        return 2 if 2 * sum(each.size <= max(SEATS.values()) for each in targets) > len(targets) else 0.3
    if kind == "swap_meeting":
        return 3 if _swappable(story, targets) else 0.2
    return 1


def _swappable(story, meetings):
    def could_swap(one, other):
        are_classrooms = one.rooms and other.rooms and "Lab" not in one.rooms + other.rooms
        fit = one.size <= other.seats and other.size <= one.seats
        return are_classrooms and fit and one.rooms != other.rooms

    return [
        one
        for one in meetings
        if any(one.overlaps(*other.time) and could_swap(one, other) for other in story.timetable)
    ]


def _neighbors(story, meeting):
    """Return the other rooms that are in use during a meeting."""
    return sorted(
        {room for each in story.timetable if each.overlaps(*meeting.time) for room in each.rooms} - set(meeting.rooms)
    )
