"""A Python call keeps its correction id across an upgrade, so that a retry takes effect once."""

from datetime import date

import pytest

from ops.services.client_calls.arguments import WriteCall


@pytest.mark.parametrize(
    ("arguments", "id_in_release_0_5"),
    [
        ({"seats": 45, "first": date(2027, 3, 1), "change_id": "c1"}, "3fa078a2-bb6d-5a62-828f-14fca317744d"),
        ({"accounts": ("eva@example.edu",)}, "bc55a272-0b57-5620-bfb4-d03b578b8104"),
    ],
)
def test_call_has_its_released_correction_id(arguments, id_in_release_0_5):
    assert WriteCall(id="CRN1", faculty=1, **arguments).correction_id() == id_in_release_0_5
