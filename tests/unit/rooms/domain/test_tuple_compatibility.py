"""For backward compatibility, a named tuple keeps its original length until one of its newer fields is set."""

import pickle

from projections.rooms.domain.tuple_compatibility import all_fields
from projections.rooms.events import Corrected

RELEASED = (1, (), (2,), (), "repair")


def test_unset_newer_fields_are_omitted_from_the_tuple_but_readable_as_attributes():
    record = Corrected(*RELEASED, at=None)
    assert record == RELEASED == Corrected._make(all_fields(record)) == pickle.loads(pickle.dumps(record))
    assert (record.at, record.amendments, record._asdict()["closures"]) == (None, (), ())


def test_namedtuple_replace_adds_and_removes_optional_trailing_fields():
    extended_record = Corrected(*RELEASED)._replace(at=(((), 3),))
    assert extended_record == (*RELEASED, (((), 3),), (), ())
    assert extended_record._replace(reason="paint").at == (((), 3),)
    assert extended_record._replace(at=None) == RELEASED
