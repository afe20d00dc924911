"""After random changes, a meeting that a student has seen is still there, or is marked there as moved or cancelled."""

import re
from datetime import date, timedelta
from typing import NamedTuple
from urllib.parse import urlencode

import pytest
from icalendar import Calendar

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PERSON, PROGRAM, select_feed_sections
from ops.services.calendars.class_keys import classes_of_booking
from ops.text.meeting_times import time_range_in_words
from ops.text.translations import get_translations
from ops.web.views.personal_week import PersonalWeek
from projections.rooms.queries.former_meetings import NOTICE_WEEKS
from tests.laws.campus import FIRST_DAY, ID_SOURCE, LAST_DAY, TERM, opened_campus, run_command
from tests.laws.generator import PEOPLE, WEIGHTS_BY_FEATURE, Generator
from tests.laws.story import Change, Story
from tests.web.public_site import PublicSite
from tests.web.student_campus import parse

pytestmark = pytest.mark.slow

MONDAYS = [FIRST_DAY + timedelta(weeks=week) for week in range((LAST_DAY - FIRST_DAY).days // 7 + 1)]


class ChangeGenerator(Generator):
    """Mix lists with moves, cancellations, closures, undos and breaks."""

    def __init__(self, seed):
        super().__init__(seed)
        self.columns += ["accounts"] * ("accounts" not in self.columns)
        self.weights = {"import_list": 8, "release": 1, "dismiss": 2, "change_hours": 2, "change_last_day": 1}
        self.weights["add_holiday"] = 3
        for feature in ("undo", "meetings", "rooms", "offers"):
            self.weights |= WEIGHTS_BY_FEATURE[feature]


class Card(NamedTuple):
    """A meeting in the week. Renaming keeps the first three letters of a course, which `courses` has."""

    day: date
    times: str
    courses: frozenset[str]
    place: str
    note: str
    takes_place: bool


def courses_in(names):
    return frozenset(name[:3] for name in names)


def read_week(site, keys, monday):
    page = parse(site.send(f"/horario/semana?{urlencode({'grupo': keys, 'fecha': monday}, doseq=True)}"))
    for offset, column in enumerate(page.find_all("[data-column]")):
        for entry in column.find_all(".entry"):
            note = "".join(entry.texts("em"))
            names = [entry.text("b").lstrip("◆⚠ "), *entry.texts(".entry-details span")]
            courses = courses_in(name for name in names if name[-1].isdigit())
            place = "".join(entry.texts(".entry-room")) or note.partition(" instead of")[0] * ("instead of" in note)
            takes_place = "is-changed" not in entry["class"]
            yield Card(monday + timedelta(offset), entry.text(".entry-times"), courses, place, note, takes_place)


def read_calendar(site, keys):
    reply = site.send(f"/horario/semana.ics?{urlencode({'grupo': keys}, doseq=True)}")
    return Calendar.from_ical(reply.text).events


def read_secret_feed(history, kind, name):
    events = Calendar.from_ical(render_feed_calendar(select_feed_sections(history, kind, name), name).content).events
    assert len({event["UID"] for event in events}) == len(events)
    return events


def described(events):
    return {(*times_of(event), str(event["SUMMARY"]), str(event["LOCATION"])) for event in events}


def check_course_feeds(site, history):
    """A course's secret feed has the events of its public calendar."""
    for course in sorted({booking.program for booking in history.bookings(TERM)}):
        reply = site.send(f"/horario/semana.ics?{urlencode({'programa': course})}")
        public = Calendar.from_ical(reply.text).events if reply.status == 200 else []
        assert described(read_secret_feed(history, PROGRAM, course)) == described(public), course


def check_personal_feeds(history, holidays):
    """A lecturer's feed has the notices of their week."""
    for account in (f"{person}@example.edu" for person in PEOPLE):
        events = read_secret_feed(history, PERSON, account)
        notices = {times_of(event) for event in events if "STATUS" in event}
        week = PersonalWeek(history, account, FIRST_DAY, get_translations("en"))
        week.days = [monday + timedelta(offset) for monday in MONDAYS for offset in range(7)]
        notes = {}
        for entry in week.entries():
            if not entry.takes_place:
                notes[entry.meeting.day, time_range_in_words(entry.meeting.start, entry.meeting.end)] = entry.note
        # An event that stays on its day shows its new time itself.
        expected = {times for times, note in notes.items() if not re.match(r"Moved to \d", note)}
        assert expected <= notices, account
        assert {times for times in notices if times[0] not in holidays} <= notes.keys(), account


def times_of(event):
    return event.start.date(), f"{event.start:%-H:%M}–{event.end:%-H:%M}"


def is_accounted_for(seen, card):
    if (card.day, card.times) != (seen.day, seen.times) or seen.courses.isdisjoint(card.courses):
        return False
    has_left_room = "instead of" in card.note or "No room" in card.note
    return not card.takes_place or has_left_room or seen.place in ("", card.place)


def follows_event(seen, event):
    if event["UID"] == seen["UID"] and event["SEQUENCE"] > seen["SEQUENCE"]:
        return True
    return times_of(event) == times_of(seen) and seen["SUMMARY"][:3] in event["SUMMARY"]


@pytest.mark.seeds(13, 17, 36, 50, 54)
def test_seen_meeting_is_still_there_or_marked(seed, tmp_path):
    with opened_campus() as campus:
        ID_SOURCE.seed("steps")
        story, generator = Story(campus), ChangeGenerator(seed)
        site = PublicSite(story.campus.driver, tmp_path)
        keys, seen_cards, seen_events, steps = {}, {}, [], []
        for _ in range(generator.step_count):
            story.advance(generator.next_time())
            change = Change(story, generator.next_step(story, is_last=False))
            change.run()
            story.record(change)
            if not change.events:
                continue
            steps.append(f"{story.campus.now}: {change.action.shell_line}")
            story.campus.connect()
            history = story.campus.history
            for booking in history.bookings(TERM):
                for found in classes_of_booking(history, booking):
                    keys[found.keys[0]] = None
            if not keys:  # some histories begin with a break
                continue
            coming_weeks = [monday for monday in MONDAYS if monday + timedelta(6) > story.today]
            cards = [card for monday in coming_weeks for card in read_week(site, list(keys), monday)]
            events = read_calendar(site, list(keys))
            report = "\n".join(steps)

            assert len({event["UID"] for event in events}) == len(events), report
            current_events = [event for event in events if "STATUS" not in event and event.start.date() > story.today]
            current_cards = [card for card in cards if card.takes_place and card.day > story.today]
            assert set(map(times_of, current_events)) == {(card.day, card.times) for card in current_cards}, report

            since = story.today - timedelta(weeks=NOTICE_WEEKS)
            for seen, day_seen in seen_cards.items():
                # The week marks the whole day of a break.
                if day_seen >= since and seen.day > story.today and seen.day not in story.holidays:
                    assert any(is_accounted_for(seen, card) for card in cards), f"{seen}\n{report}"
            for seen in seen_events:
                if seen.start.date() > story.today:
                    assert any(follows_event(seen, event) for event in events), f"{seen.to_ical()}\n{report}"
            check_course_feeds(site, history)
            check_personal_feeds(history, story.holidays)
            seen_cards |= dict.fromkeys(current_cards, story.today)
            seen_events = current_events
        assert len(steps) > 3 and seen_cards

        # Closing a term drops its coming meetings without a notice for each, but keeps the past ones.
        past_events = [event for event in read_calendar(site, list(keys)) if event.start.date() < story.today]
        assert run_command("term", "close", TERM, "--drop-meetings", "--yes").status == 0
        events = read_calendar(site, list(keys))
        assert described(past_events) <= described(events)
        assert all(event.start.date() <= story.today for event in events)
        assert all(card.day <= story.today for monday in MONDAYS for card in read_week(site, list(keys), monday))
        check_course_feeds(site, story.campus.history)
