"""A text cache stays within its memory, whatever the texts and their results are."""

import tracemalloc

import pytest

from es import text_cache as module
from es.text_cache import ENTRY_BYTES_MAX, text_cache


def test_only_the_latest_large_entry_is_kept():
    calls = []

    @text_cache
    def expand(text):
        calls.append(int(text))
        return ("x" * int(text),)

    large, larger = ENTRY_BYTES_MAX, ENTRY_BYTES_MAX + 1
    for length in (1, large, large, larger, large, 1):
        assert expand(str(length)) == ("x" * length,)
    assert calls == [1, large, larger, large]


@pytest.mark.parametrize("length", [5, 500])
def test_many_texts_stay_within_the_limit(monkeypatch, length):
    monkeypatch.setattr(module, "CACHE_BYTES_MAX", 100_000)
    upper = text_cache(str.upper)
    tracemalloc.start()
    try:
        for number in range(5_000):
            upper(f"{number:a>{length}}")
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert 50_000 < peak_bytes < 150_000
