"""The encoding of values as JSON."""

import io
import json
import sys

import pytest

from ops.text.output_formats import get_event_json_encoder


@pytest.mark.parametrize("encoding", ["utf-8", "ascii"])
def test_event_bodies_are_encoded_like_the_standard_library_does(monkeypatch, encoding):
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(io.BytesIO(), encoding))
    text = "".join(map(chr, range(0x2100))) + '\N{SCHOOL}{"a":[1,2]}'
    body = {text: (text, 2**64 - 1, -1, True, None), "empty": [{}, [], ""]}
    assert get_event_json_encoder()(body) == json.dumps(body, ensure_ascii=encoding == "ascii")
