"""`python -m tests.property.bookings.edits`: edit one booking ten times, with the checks of `histories`.

Every other history begins with a booking from `stored_by_fdc11670.json`. That file has the fields that release fdc11670
stored after up to six random edits, and the meetings that it listed for them.
"""

import json
from datetime import date
from pathlib import Path

from projections.rooms.commands import Amendment, Reserve
from projections.rooms.domain.requirements import Requirements
from tests.property.bookings import checks
from tests.property.bookings.campus import FACULTY, stored_section
from tests.property.bookings.histories import History, run_histories
from tests.property.bookings.model import DAYS, Meeting, Section
from tests.prove.command import command, start

NAME = "property.bookings.edits"
HISTORY_LENGTH = 11
STORED_BOOKINGS = json.loads(Path(__file__).with_name("stored_by_fdc11670.json").read_text(encoding="utf-8"))
REQUESTS = {"new_series": 6, "new_part_term": 3, "new_dates": 1}
EDITS = {
    "amend_hours": 8, "amend_weeks": 1.5, "amend_first_or_last": 3, "amend_seats": 0.5, "move": 1.5,
    "move_meeting": 2, "reschedule_one_meeting": 5, "cancel_one_meeting": 4, "cancel_meetings": 3, "end_series": 0.5,
    "restore_meeting": 6, "undo": 1.5, "late_undo": 6, "change_term_dates": 0.7, "advance_clock": 3,
}  # fmt: skip
KINDS = ("stored_booking", *REQUESTS, *EDITS)


class EditHistory(History):
    """Books one section and then edits it. Another is booked only if the first was refused or released."""

    UPGRADE_STEPS = (1, 1, 1, 5)
    DAYS_TO_BEGIN = 12

    def step(self):
        if self.seed % 2 and not self.model.sections:
            self._book_stored(STORED_BOOKINGS[self.seed // 2 % len(STORED_BOOKINGS)])
            return "stored_booking", True
        self._weights = EDITS if self.model.active() else REQUESTS
        return super().step()

    def _book_stored(self, stored):
        name, term = self.campus.new_id(), stored["term"]
        wanted = Requirements(group=name, **{field: _as_tuples(value) for field, value in stored["fields"].items()})
        self.log.append(f"stored_booking: {wanted}")
        requirements = Requirements(group=name, hours=wanted.hours)
        self.campus.send(Reserve(name, FACULTY, "F", 1, "P", term, 1, 0, fit=requirements, accept=True))
        amendment = Amendment(FACULTY, name, **{field: getattr(wanted, field) for field in stored["fields"]})
        self.campus.send(self.campus.correction(term)._replace(amendments=(amendment,), exact=True))
        assert self.campus.booking(name).requirements == wanted

        before, self.model = self.model, self.model.copy()
        section = Section(term, 1, dict.fromkeys(DAYS, 0))
        self.model.sections[name] = stored_section(section, self.model.terms[term], wanted)
        meetings = {Meeting(date.fromisoformat(day), start, end) for day, start, end in stored["meetings"]}
        checks.assert_same(self.model.meetings(name), meetings, "the meetings of the stored booking")
        checks.read_rooms(self.campus, before, self.model)


def _as_tuples(value):
    return tuple(map(_as_tuples, value)) if isinstance(value, list) else value


def edits(count, seed):
    return run_histories(NAME, EditHistory, HISTORY_LENGTH, KINDS, count, seed)


if __name__ == "__main__":
    start(command(NAME, edits, count=20_000, what="Compare repeated edits of one booking with a naive model."))
