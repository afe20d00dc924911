"""The mail about classes that share a name, or whose bookings replace each other."""

from datetime import date

from ops.services.bookings.attempts import Attempt
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.bookings.fields import BookingFields
from ops.services.days import DayRange
from ops.web.mail.messages import draft_messages
from projections.rooms.commands import CloseTerm, Release
from tests.property.replaced_classes import ACTOR
from tests.unit.ops.web.mail.campus import CONFIG
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import ANA, BO, CY, OPERATOR, open_registrar

HEADER = "Course,Students,Hours,accounts\n"


def start(*rows):
    registrar = open_registrar()
    registrar.send("\n".join(rows), HEADER)
    return registrar, registrar.seq


def mail_after(registrar, seq, last_seq=None):
    drafts = draft_messages(registrar.history, CONFIG, seq + 1, last_seq or registrar.seq)
    return {draft.address: draft for name, draft in drafts.items() if name.startswith("owner:")}


def test_parallel_row_of_another_lecturer_replaces_no_class():
    registrar, seq = start(f"Physics,500,Mo 8-10,{ANA}")
    registrar.send(f"Physics,500,Mo 8-10,{ANA}\nPhysics,20,Mo 8-10,{BO}", HEADER)
    assert mail_after(registrar, seq) == {}


def test_cancellation_is_not_mistaken_for_the_replacement_of_a_namesake():
    registrar, seq = start(f"Physics,500,Mo 8-10,{ANA}", f"Physics,20,Tu 8-10,{BO}")
    registrar.driver.do(Release(registrar.report.rows[1].transaction_id, 1, OPERATOR, "taught online"))
    registrar.send(f"Physics,501,Mo 8-10,{ANA}", HEADER)
    [draft] = mail_after(registrar, seq).values()
    assert (draft.address, draft.subject) == (BO, "Room booking cancelled: Physics")
    assert "taught online" in draft.body


def test_replacement_names_both_times_even_after_the_term_has_closed():
    registrar, seq = start(f"Physics,500,Mo 8-10,{ANA}")
    registrar.send(f"Physics,80,We 8-10,{ANA}", HEADER)
    last_seq = registrar.seq
    registrar.driver.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    body = mail_after(registrar, seq, last_seq)[ANA].body
    assert all(text in body for text in ("When: Wed", "Where: large", "Previously: Mon"))


def test_former_lecturer_reads_the_times_that_they_had():
    registrar, seq = start(f"Physics,20,Mo 8-10,{ANA}")
    registrar.send(f"Physics,20,Tu 8-10,{BO}", HEADER)
    assert "You no longer teach: Mon" in mail_after(registrar, seq)[ANA].body


def test_list_that_replaces_a_co_teacher_leaves_the_absent_lecturer_alone():
    registrar, _ = start(f"Physics,20,Mo 8-10,{ANA} {BO}")
    change = BookingChange(fields=BookingFields(accounts=(CY,)), days=DayRange(on=date(2026, 10, 5)), instead_of=ANA)
    key = 1, registrar.report.rows[0].transaction_id
    registrar.driver.do(plan_change(registrar.history, ACTOR, key, change, Attempt()).command)
    seq = registrar.seq
    registrar.send(f"Physics,20,Mo 8-10,{ANA} di@example.edu", HEADER)
    assert list(mail_after(registrar, seq)) == [BO, "di@example.edu"]
