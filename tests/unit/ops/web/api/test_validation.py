import pytest

from ops.services.json_types import Input
from ops.web.api.endpoints import Endpoint
from ops.web.api.problems import ApiError
from ops.web.api.validation import parse_body


class Row(Input):
    seats: int


class Rows(Input):
    rows: list[Row]


async def put_rows(body: Rows) -> Rows:
    return body


@pytest.mark.parametrize(
    ("content", "field"),
    [
        (b'{"rows": [{"seats": 1}, {"seats": "many"}]}', "rows[1].seats"),
        (b'{"rows": [{"seats": 1, "sits": 2}]}', "rows[0].sits"),
        (b'{"rows": [{}]}', "rows[0].seats"),
        (b"{}", "rows"),
        (b"[]", "body"),
        (b'{"rows": [', "body"),
        (b"", "body"),
    ],
)
def test_an_invalid_body_names_its_field(content, field):
    with pytest.raises(ApiError) as refused:
        parse_body(Endpoint("PUT", "/rows", put_rows), content)
    assert (refused.value.problem.status, refused.value.problem.field) == (422, field)
