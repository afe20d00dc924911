"""The tour's term and traffic, decided by the real state machine."""

import json
from collections import Counter
from dataclasses import replace
from datetime import date, timedelta
from urllib.parse import urlsplit

import pytest

from nodes.config.cluster import BOTH
from nodes.rooms.wire.messages import ProgramRequest, ReleaseRequest
from nodes.rooms.wire.request_types import REQUEST_TYPES
from ops.cluster.prometheus.rules import GRAFANA_DIRECTORY
from ops.config.catalog_file import create_configured_machine, format_catalog_csv
from ops.config.directory import prepare_cluster
from ops.lab.tour.term import CLOSED_ROOM, InventedTerm, campus_rooms
from ops.lab.tour.traffic import ABANDON_EVERY, BOOKINGS_KEPT, Traffic
from ops.lab.tour.welcome import DASHBOARD_URL
from ops.services.server_requests import build_hold_request
from projections.rooms.commands import ACCEPTED, DENIED, RELEASED, Proposal, Reserve
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import DatedSchedule
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.former_meetings import CANCELLED, MOVED, ScheduleReader
from projections.rooms.queries.shortfalls import RemedyKind, shortfall_of
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

NEW_YEAR_WEEK = [date(2026, 12, 27) + timedelta(days) for days in range(7)]
"""Every weekday, in two years."""


class InProcessCluster:
    """The configuration and the state machine of a tour, with the faculties' part done in place."""

    def __init__(self, directory, today):
        self.config = prepare_cluster(directory, pattern=BOTH, rooms=format_catalog_csv(campus_rooms()), overrides={})
        self.driver = Driver(create_configured_machine(replace(self.config, time_zone="UTC")))
        self.term = InventedTerm(self.config.term, today, self.config.faculty_names())
        self.program_ids = {
            (faculty.id, name): number for faculty in self.config.faculties for number, name in faculty.programs.items()
        }
        self.driver.begin_epoch()
        self.send(None, self.term.build_term_dates_request())
        sections = [*self.term.sections, self.term.section_to_be_denied()]
        *self.grants, self.denial = [self.send(section.faculty_id, section.to_request()) for section in sections]
        self.send(None, self.term.build_cancellation_request())
        self.closure = self.send(None, self.term.build_room_closure_request())

    def send(self, faculty_id, message):
        if isinstance(message, ProgramRequest):
            program_id = self.program_ids.setdefault((faculty_id, message.program), len(self.program_ids) + 1)
            reserve = build_hold_request(self.config, faculty_id, program_id, message)
            return self.driver.do(reserve._replace(accept=True, planned=message.planned))
        if isinstance(message, Reserve):
            return self.driver.do(message)
        actor = "operator:local" if faculty_id is None else f"faculty:{faculty_id}"
        return self.driver.do(REQUEST_TYPES[type(message)].command(actor=actor, **message._asdict()))

    def schedule(self):
        history = RequestHistory.of(self.driver.batches)
        term = history.terms[self.term.name]
        catalog, calendar = term.catalog_at(history.seq), term.calendar_at(history.seq)
        return DatedSchedule(history, self.term.name, catalog, calendar, ScheduleReader(self.term.today))


@pytest.mark.parametrize("today", NEW_YEAR_WEEK, ids=str)
def test_the_term_is_full_today_and_has_a_closure_a_cancellation_and_a_denial(today, tmp_path):
    cluster = InProcessCluster(tmp_path, today)

    assert len(cluster.grants) >= 300
    for section, result in zip(cluster.term.sections, cluster.grants, strict=True):
        assert (result.status, result.classrooms + result.labs) == (ACCEPTED, (section.room.id,))
    assert cluster.denial.status == DENIED
    assert cluster.closure.changes and all(change.to for change in cluster.closure.changes)

    schedule = cluster.schedule()
    assert schedule.calendar.week_of(today) == schedule.calendar.week_count // 2
    changes, closed_rooms = Counter(), []
    for room in schedule.catalog.current_rooms:
        room_day = schedule.room_day(room, today)
        assert len(room_day.meetings) >= 3 or room.building == "Biblioteca"
        changes.update(meeting.change.kind for meeting in room_day.meetings if meeting.change)
        if room_day.closures:
            closed_rooms.append(room.id)
    assert closed_rooms == [CLOSED_ROOM]
    assert changes[CANCELLED] == 1 and changes[MOVED] >= 3

    history = RequestHistory.of(cluster.driver.batches)
    denial = history.decided[len(cluster.grants)]
    remedies = shortfall_of(history, denial, build_explanation(history, denial), today).remedies
    assert remedies[0].kind == RemedyKind.MOVE_OTHER


def test_the_dashboard_link_names_the_cluster_dashboard():
    dashboard = json.loads((GRAFANA_DIRECTORY / "dashboards/cluster.json").read_text())
    assert urlsplit(DASHBOARD_URL).path == f"/d/{dashboard['uid']}"


def test_traffic_grants_expires_and_releases_rooms_in_a_steady_state(tmp_path):
    today = NEW_YEAR_WEEK[0]
    cluster = InProcessCluster(tmp_path, today)
    traffic, library = Traffic(cluster.config), {room.id for room in campus_rooms() if room.building == "Biblioteca"}
    booked, counts = set(), Counter()

    for step in range(20 * ABANDON_EVERY):
        cluster.driver.now_us += 2_000_000
        for faculty_id, message in traffic.next_messages(today + timedelta(step // 100)):
            reply = cluster.send(faculty_id, message)
            counts[type(message)] += 1
            if isinstance(message, ReleaseRequest):
                assert reply.code == RELEASED
                booked.remove(message.transaction_id)
                continue
            assert set(reply.classrooms) <= library and len(reply.classrooms) == 1
            if not isinstance(reply, Proposal):
                booked.add(message.transaction_id)
        assert len(booked) <= BOOKINGS_KEPT

    cluster.driver.now_us += 10_000_000
    cluster.driver.expire()
    assert len(cluster.driver.events("Expired")) == counts[Reserve] == 20
    assert len(cluster.driver.events("Released")) == counts[ProgramRequest] - len(booked) > 200
