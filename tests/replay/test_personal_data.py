"""Every text of every event has a class, and the personal ones can be rewritten in every stored version."""

import re
from typing import get_args, get_type_hints

import pytest

from es.codec import LogEntry
from es.replication import events as kernel
from projections.rooms import events, personal_data
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import attribution_of, event_of, stamp_of, with_attribution, with_stamp
from projections.rooms.personal_data import FIELDS, DataClass, rewrite_event
from projections.rooms.upcast import record_of
from tests.replay.kept_logs import open_stored_log, stored_log_names
from tests.replay.question_history import QUESTION
from tests.unit.ops.command import REPOSITORY

NESTED = [getattr(content, "record", content) for fields in FIELDS.values() for content in fields.values()]
RECORDS = {*events.TYPES.values(), *kernel.TYPES.values(), *FIELDS, *(each for each in NESTED if type(each) is type)}


def can_hold_text(annotation):
    if hasattr(annotation, "_fields"):
        return any(map(can_hold_text, get_type_hints(annotation).values()))
    if arguments := get_args(annotation):
        return any(map(can_hold_text, arguments))
    return annotation not in (int, bool, type(None), ...)


@pytest.mark.parametrize("record", sorted(RECORDS, key=str), ids=lambda record: record.__name__)
def test_every_text_field_has_a_class(record):
    text_fields = {name for name, annotation in get_type_hints(record).items() if can_hold_text(annotation)}
    if record is LogEntry:
        text_fields.remove("body")
    assert set(FIELDS.get(record, ())) == text_fields, "declare each text field in personal_data.FIELDS"


def test_every_key_of_an_origin_has_a_class():
    times = Requirements(hours=(96, 120), weeks=1, skips_breaks=True, first="a", last="b", dates=(("c", 0, 60),))
    values = {"members": ((1, 2),), "details": (("title", "x"),), "seats": 1, "times": times}
    values["question"] = QUESTION.to_stored()
    origin = Origin(**{name: values.get(name, "x") for name in Origin._fields})
    declared = FIELDS[Requirements]["origin"].classes
    assert {key for key, _ in origin.to_stored()} - set(declared) == {"list", "#title"}  # free text, and a digest


def test_the_manual_lists_every_personal_field_under_its_class():
    page = (REPOSITORY / "docs/operate/personal-data.md").read_text()
    listed = {row[0]: re.findall(r"`(\w+)`", row[1]) for row in re.findall(r"^\| ([^|]+) \| ([^|]+) \|", page, re.M)}
    for fields in FIELDS.values():
        for name, content in fields.items():
            if isinstance(content, DataClass) and content is not DataClass.NOT_PERSONAL:
                assert name in listed[content.value]


def entry_of(event):
    return LogEntry(0, events.NAME, *event)


def by_class(field, text):
    return f"<{field.data_class.value}>"


def test_rewrite_reaches_details_origin_attribution_and_stamp():
    requirements = Requirements(
        group="02",
        details=(("instructor", "Ruiz"), ("note", "a ramp"), ("title", "Optics")),
        origin=(("#note", "1234"), ("seats", "20")),
        name="Seminar",
        accounts=("ana@example.edu",),
    )
    denied = events.Denied(1, 2, 3, 1, 0, False, 0, "CODE", *events.requirement_fields(requirements))
    event = with_attribution(event_of(denied, "faculty:1", "id"), Attribution("Ana@example.edu", "link", "grant"))
    for original in (event, with_stamp(event, role="requester", owner="ana@example.edu")):
        rewritten = rewrite_event(entry_of(original), by_class)
        assert events.recorded_requirements_of(record_of(rewritten)) == Requirements(
            group="02",
            details=(("instructor", "<name>"), ("note", "<free text>"), ("title", "<published text>")),
            origin=(("#note", "<digest>"), ("seats", "20")),
            name="<published text>",
            accounts=("<account>",),
        )
        assert attribution_of(rewritten) == Attribution("<account>", "link", "grant")
    assert stamp_of(rewritten)[3:] == ("requester", "<account>", "", "")


def test_amended_accounts_stay_sorted():
    amendment = events.Amended(1, "id", 20, (), 0, (("accounts", ("ana@x.edu", "bo@x.edu")), ("needs", ("ramp",))))
    correction = events.Corrected(1, (), (), (), "ill", amendments=(amendment,))
    rewritten = rewrite_event(entry_of(event_of(correction, "", "")), lambda _, text: text.replace("ana", "zoe"))
    assert record_of(rewritten).amendments[0][5] == (("accounts", ("bo@x.edu", "zoe@x.edu")), ("needs", ("ramp",)))


@pytest.mark.parametrize("name", stored_log_names())
def test_no_address_is_left_in_a_stored_log(name):
    with open_stored_log(name) as log:
        entries = [entry for batch in log.batches(1) for entry in batch.entries]
    for entry in entries:
        assert rewrite_event(entry, lambda _, text: text) is entry
        rewritten = rewrite_event(entry, by_class)
        assert not re.search(r"\w@example", repr(rewritten.body))
        assert (rewritten[:-1], len(rewritten.body)) == (entry[:-1], len(entry.body))


def test_only_personal_texts_are_offered():
    offered = []
    event = entry_of(event_of(events.Released(1, "ill", since="2026-10-14"), "faculty:1", "id"))
    rewrite_event(event, lambda field, text: offered.append((field, text)) or text)
    assert offered == [(personal_data.PersonalField(events.Released, "reason", DataClass.TEXT), "ill")]
