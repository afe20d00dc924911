"""The event digest follows its specification in the manual, never changes, and reveals an altered allocation."""

import re
from hashlib import sha256

import msgpack
import pytest

from es.codec import GENESIS_HASH, encode_batch
from projections.rooms import events
from projections.rooms.commands import Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from projections.rooms.personal_data import FIELDS, NOT_PERSONAL
from projections.rooms.replay import EventDigest, VerifiedReplay
from tests.replay.kept_logs import event_digest, open_stored_log, stored_log_names
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.unit.ops.log.stored_timetable import store, timetable
from tests.unit.rooms.driver import Driver

PINNED_DIGESTS = {
    "format-1": "f33cada239c21b9994305d500bbd5e6688de397c6d9723289e39869eccd3c495",
    "rooms-exams": "b9efa3ea30d4e405676d2a5e4371fde9b6840c69b75f6bb328a9b32d5fe16baa",
    "rooms-file-hash": "a38df33355a82fdd8d0a8ee3ddad62998eb8edace5ca240e0e6fc501106932b2",
}
"""Auditors keep digests, so these must never change."""


class SpecifiedDigest:
    """An implementation that uses only the manual and the stored bytes."""

    def __init__(self):
        page = (REPOSITORY / "docs/reference/storage.md").read_text(encoding="utf-8")
        section = page.split("## Event digest")[1].split("\n## ")[0]
        self.omitted, self.nested = {}, {}
        for names, omitted, nested in re.findall(r"(?m)^\|(.+)\|(.*)\|(.*)\|$", section):
            for name in re.findall(r"\w+", names):
                self.omitted[name] = {int(position): field for position, field in re.findall(r"(\d+) .(\w+)", omitted)}
                self.nested[name] = {int(position): kind for position, kind in re.findall(r"(\d+): ([^,]*\w)", nested)}
        self.origin_keys = re.findall(r"`(\w+)`", re.search("An origin keeps.*", section)[0])

    def compute(self, encoded_batches):
        digest = sha256()
        for _, _, first_seq, _, ts_us, entries in map(msgpack.unpackb, encoded_batches):
            for offset, application, name, version, actor, request_id, body in entries:
                if application == "rooms" and version > 100:
                    body = [
                        *self.mask(name, body[:-1]),
                        self.mask("moment" if version > 200 else "attribution", body[-1]),
                    ]
                elif application == "rooms":
                    body = self.mask(name, body)
                digest.update(
                    msgpack.packb([first_seq + offset, ts_us, application, name, version, actor, request_id, body])
                )
        return digest.hexdigest()

    def mask(self, kind, values):
        if kind == "details":
            return []
        if kind == "origin":
            return [pair for pair in values if pair[0] in self.origin_keys]
        if kind == "a list of amendments":
            return [[*each[:5], *(list(map(self.mask_pair, pairs)) for pairs in each[5:])] for each in values]
        masked = list(values)
        for position, value in enumerate(values):
            if position in self.omitted.get(kind, ()):
                masked[position] = None
            elif position in self.nested.get(kind, ()):
                masked[position] = self.mask(self.nested[kind][position], value)
        return masked

    def mask_pair(self, pair):
        field, value = pair
        if field in self.nested["extra"].values():
            return [field, self.mask(field, value)]
        return [field, None if field in self.omitted["extra"].values() else value]


@pytest.mark.parametrize("name", stored_log_names())
def test_digest_of_a_stored_log_follows_the_manual(name):
    with open_stored_log(name) as log:
        batches = list(log.batches())
    assert event_digest(batches) == SpecifiedDigest().compute(batch.data for batch in batches)


def test_manual_lists_the_keys_that_an_origin_keeps():
    """The stored logs do not have every key."""
    classes = FIELDS[Requirements]["origin"].classes
    assert set(SpecifiedDigest().origin_keys) == {key for key in classes if classes[key] is NOT_PERSONAL}


@pytest.mark.parametrize("name", PINNED_DIGESTS)
def test_digest_of_a_stored_log_never_changes(name):
    with open_stored_log(name) as log:
        assert event_digest(log.batches()) == PINNED_DIGESTS[name]


def forge(batches, alter):
    """Return the log with a recomputed chain. `alter` maps a batch's time and entries to new ones."""
    forged, prev_hash = [], GENESIS_HASH
    for batch in batches:
        forged.append(encode_batch(batch.epoch, batch.first_seq, prev_hash, *alter(batch.ts_us, batch.entries)))
        prev_hash = forged[-1].hash
    return forged


def replacing(event_type, position, value):
    def replace(entry):
        return entry._replace(body=(*entry.body[:position], value, *entry.body[position + 1 :]))

    return lambda ts_us, entries: (ts_us, [replace(each) if each.type == event_type else each for each in entries])


def rejecting(ts_us, entries):
    return ts_us, [each._replace(type="Rejected") if each.type == "Confirmed" else each for each in entries]


def delaying_the_answer(ts_us, entries):
    return ts_us + (entries[0].type == "Confirmed"), entries


@pytest.fixture(scope="module")
def one_booking():
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    requirements = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))
    driver.do(Reserve("algebra", 1, "Science", 1, "Algebra", "2026-2", 1, 0, False, requirements))
    driver.accept("algebra")
    return driver.batches


FORGERIES = {
    "room": replacing("Reserved", events.Reserved._fields.index("classrooms"), (5,)),
    "meeting time": replacing(
        "Reserved", events.Reserved._fields.index("hours"), parse_meeting_times(["MO 09:00-10:00"])
    ),
    "event time": delaying_the_answer,
    "outcome": rejecting,
}


@pytest.mark.parametrize("name", FORGERIES)
def test_digest_reveals_a_forgery_that_a_replay_accepts(one_booking, name):
    forged = forge(one_booking, FORGERIES[name])
    assert VerifiedReplay().apply(forged) is None
    assert event_digest(forged) != event_digest(one_booking)


@pytest.mark.slow
def test_command_prints_the_digest_up_to_any_event(tmp_path):
    batches = timetable().batches
    log = store(tmp_path / "log", batches)
    [long_batch, *_] = (batch for batch in batches if len(batch.entries) > 1)
    cut = encode_batch(
        long_batch.epoch, long_batch.first_seq, long_batch.prev_hash, long_batch.ts_us, long_batch.entries[:1]
    )
    for options, included in (
        ((), batches),
        (("--quick",), batches),
        (("--at", cut.last_seq), [*batches[: batches.index(long_batch)], cut]),
    ):
        expected = SpecifiedDigest().compute(batch.data for batch in included)
        printed = aulario("replay", log, "--digest", "-o", "json", *options).stdout
        assert json_lines(printed) == [{"seq": included[-1].last_seq, "event_digest": expected}]
    for options in (("--since", 1), ("--faculty", 0)):
        refused = aulario("replay", log, "--digest", *options)
        assert (refused.returncode, refused.stdout) == (2, "") and "omit --since and the filters" in refused.stderr


def test_malformed_event_is_reported_with_its_number(one_booking):
    # Such a version must end with an attribution.
    def misversion(ts_us, entries):
        return ts_us, [each._replace(version=101) if each.type == "Confirmed" else each for each in entries]

    violation = EventDigest().apply(forge(one_booking, misversion))
    assert (violation.seq, violation.rule) == (one_booking[-1].last_seq, "state")
