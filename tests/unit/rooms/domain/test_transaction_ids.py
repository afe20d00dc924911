"""Transaction ids are stored compactly, round-trip exactly and do not collide."""

import uuid

import pytest
from hypothesis import given
from hypothesis import strategies as st

from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of, transaction_lookup_key


@given(st.uuids())
def test_a_canonical_uuid_takes_16_bytes(value: uuid.UUID) -> None:
    assert request_id_of(str(value)) == value.bytes
    assert transaction_id_of(value.bytes) == str(value)


UUID = "3f2504e0-4f89-41d3-9a0c-0305e82c3301"
MISPLACED_DASHES = [UUID[: dash - 1] + "-" + UUID[dash - 1] + UUID[dash + 1 :] for dash in (8, 13, 18, 23)]
UUID_LIKE = st.lists(st.sampled_from([*"0aF- g{}\u0661"]), min_size=36, max_size=36).map("".join)


@pytest.mark.slow
@given(st.text(max_size=40) | UUID_LIKE)
def test_any_string_id_round_trips(value: str) -> None:
    assert transaction_id_of(request_id_of(value)) == value


@pytest.mark.parametrize(
    "spelling",
    [UUID.upper(), UUID.replace("-", ""), "{" + UUID[:-2] + "}", " " + UUID[1:], *MISPLACED_DASHES],
)
def test_non_canonical_uuid_is_stored_as_a_string(spelling: str) -> None:
    assert request_id_of(spelling) == spelling


@pytest.mark.slow
@given(
    st.tuples(st.integers(0, (1 << 31) - 1), st.binary(min_size=16, max_size=16) | st.text(max_size=60)),
    st.tuples(st.integers(0, (1 << 31) - 1), st.binary(min_size=16, max_size=16) | st.text(max_size=60)),
)
def test_keys_are_equal_only_for_equal_transactions(
    first: tuple[int, str | bytes], second: tuple[int, str | bytes]
) -> None:
    assert (transaction_lookup_key(*first) == transaction_lookup_key(*second)) == (first == second)


def test_16_character_string_does_not_collide_with_a_uuid() -> None:
    raw = b"sixteen bytes ok"
    assert transaction_lookup_key(1, raw) != transaction_lookup_key(1, raw.decode())


def test_session_key_of_a_long_id_is_short_and_distinct() -> None:
    longest_ids = ["\U0001f3eb" * 199 + last for last in "ab"]
    keys = {transaction_lookup_key(1, transaction_id) for transaction_id in longest_ids}
    assert len(keys) == 2
    assert max(map(len, keys)) <= 45
