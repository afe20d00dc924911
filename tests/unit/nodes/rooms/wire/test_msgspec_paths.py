"""msgspec accepts only what the Python decoders accept, with the same result."""

import msgpack
import msgspec
import pytest

from nodes.rooms.wire import schema
from nodes.transport.encoding import MapWithDuplicateKeys, UnreadablePayload, parse
from projections.rooms.domain.limits import ROOMS_MAX

SIMPLE_TYPES = {
    field.field_type: f"{shape.kind.__name__}.{field.name}"
    for shape in (*schema.SHAPES.values(), schema.RES_WITH_ROOMS, schema.FIT)
    for field in shape.fields
    if field.field_type.annotation is not None
}
NUMBERS = [limit + step for limit in (0, 100, 1_000, 10_000, 300_000, 1 << 31, 1 << 63) for step in (-1, 0, 1)]
TEXTS = ["", "1", "true", "ACCEPTED", "accepted", "é" * 200, "é" * 201, b"a"]
LISTS = [[], [1], [None], [["a"]], ["a"] * ROOMS_MAX, ["a"] * (ROOMS_MAX + 1), *([text] for text in TEXTS)]


@pytest.mark.parametrize("form", SIMPLE_TYPES, ids=SIMPLE_TYPES.get)
def test_msgspec_annotation_agrees_with_the_python_reader(form):
    accepted_count = 0
    for value in (None, True, False, 1.0, {}, *NUMBERS, *TEXTS, *LISTS):
        try:
            converted = msgspec.convert(value, form.annotation)
        except msgspec.ValidationError:
            continue
        assert repr(converted) == repr(form.read(value))
        accepted_count += 1
    assert accepted_count


def test_duplicate_keys_are_found_at_every_level():
    duplicate_key_map = msgpack.Packer().pack_map_pairs([("a", 1), ("a", 1)])
    assert type(parse(duplicate_key_map).items[0]) is MapWithDuplicateKeys
    assert [type(item) for item in parse(b"\x92\x80" + duplicate_key_map).items] == [dict, MapWithDuplicateKeys]
    assert type(parse(b"\x81\xa1b" + duplicate_key_map).items[0]["b"]) is MapWithDuplicateKeys


def test_size_limits_also_apply_to_well_formed_messages():
    large_message = {str(number): [0] * 100 for number in range(32)}
    assert parse(msgpack.packb([large_message] * 9)).items == [large_message] * 9
    with pytest.raises(UnreadablePayload, match="too many values"):
        parse(msgpack.packb([large_message] * 11))
    with pytest.raises(UnreadablePayload, match="too many values"):
        parse(msgpack.packb(large_message), single_nodes_max=100)
    with pytest.raises(UnreadablePayload, match="1001 messages"):
        parse(msgpack.packb([{}] * 1_001))
