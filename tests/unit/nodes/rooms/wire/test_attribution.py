"""An attribution is read correctly whichever attributions were read before it."""

import pytest

from nodes.rooms.wire.field_types import ATTRIBUTION
from nodes.rooms.wire.fields import FieldError
from projections.rooms.domain.attribution import COMMAND, Attribution

ANA = {"nombre": "ana", "via": COMMAND}


@pytest.mark.parametrize("invalid", [ANA | {"via": "pigeon"}, ANA | {"nombre": ["ana"]}, {"nombre": "ana"}])
def test_invalid_attribution_is_refused_after_a_valid_one(invalid):
    for _ in range(2):
        assert ATTRIBUTION.read(ANA) == Attribution("ana", COMMAND)
        with pytest.raises(FieldError):
            ATTRIBUTION.read(invalid)


def test_different_attributions_stay_apart():
    maps = [ANA, ANA | {"nombre": "eva"}, ANA | {"importacion": "x"}, ANA | {"deshace": "x"}]
    expected = [
        Attribution("ana", COMMAND),
        Attribution("eva", COMMAND),
        Attribution("ana", COMMAND, import_id="x"),
        Attribution("ana", COMMAND, undone_import_id="x"),
    ]
    assert [ATTRIBUTION.read(each) for each in maps * 2] == expected * 2
