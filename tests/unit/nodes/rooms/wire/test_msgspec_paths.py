"""msgspec accepts only what the Python decoders accept, with the same result."""

from random import Random

import msgpack
import msgspec
import pytest

from nodes.rooms.wire import schema
from nodes.rooms.wire.fields import FieldError, read_each_field
from nodes.rooms.wire.requirement_fields import FIT
from nodes.transport.encoding import MapWithDuplicateKeys, UnreadablePayload, parse
from projections.rooms.domain.limits import ROOMS_MAX

SIMPLE_TYPES = {
    field.field_type: f"{shape.kind.__name__}.{field.name}"
    for shape in (*schema.SHAPES.values(), schema.RES_WITH_ROOMS, FIT)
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


REQUIREMENTS = {
    "puestos": 30,
    "requiere": ["projector"],
    "prefiere": ["B1"],
    "horario": ["MO 08:00-09:50"],
    "grupo": "G1",
    "semanas": ["1-7"],
    "tambien": ["Física"],
    "detalles": {"title": "Cálculo"},
    "serie": True,
    "hoy": "2026-10-14",
    "inicio": "2026-08-31",
    "origen": {"key": ["a", "b"]},
}
CANDIDATES = [
    None,
    True,
    0,
    7,
    500,
    5_000,
    -1,
    1.0,
    "",
    "t",
    "ACCEPT",
    "ACCEPTED",
    "2026-10-14",
    "é" * 201,
    "\ud800" * 201,
    b"a",
    [],
    ["A1"],
    [1],
    ["A1\tlab\tB\t20"],
    ["2026-10-14 08:00-09:50"],
    {},
    {"hoy": "2026-10-14"},
    {"epoch": 1, "seq": 2, "hash": "ab", "copias": 2},
    {"tipo": "formato", "nivel": 6},
    *REQUIREMENTS.values(),
]


def outcome_of(read, *arguments):
    try:
        message = read(*arguments)
    except FieldError as error:
        return error.args
    except msgspec.ValidationError, ValueError, KeyError:
        return None
    return repr(message)


@pytest.mark.parametrize(
    "shape", [*schema.SHAPES.values(), schema.RES_WITH_ROOMS, FIT], ids=lambda shape: shape.kind.__name__
)
def test_generated_reader_agrees_with_the_field_by_field_reader(shape):
    random, accepted_count = Random(1), 0
    valid_values = {}
    for name, _, _, read, _ in shape.read_steps:
        if isinstance(name, str):
            valid_values[name] = [value for value in CANDIDATES if isinstance(outcome_of(read, value), str)]
        elif "aulas" in name:
            valid_values["aulas"] = [["A1\tlab\tB\t20"]]
        else:
            valid_values |= {key: [value] for key, value in REQUIREMENTS.items() if key in name}
    for _ in range(300):
        fields = {name: random.choice(values) for name, values in valid_values.items() if values}
        for name in random.sample(sorted(fields), random.randrange(3)):
            del fields[name]
        if random.random() < 0.5:
            fields[random.choice(sorted(shape.names))] = random.choice(CANDIDATES)
        if (outcome := outcome_of(shape.reader, fields)) is not None:
            assert outcome == outcome_of(read_each_field, shape, fields), fields
            accepted_count += isinstance(outcome, str)
    assert accepted_count > 10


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
