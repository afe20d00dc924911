"""Replay the histories in the folder `saved`."""

from pathlib import Path

from tests.laws.campus import opened_campus
from tests.laws.histories import History
from tests.laws.spellings import SpellingHistory
from tests.unit.ops.command import json_lines

SAVED = Path(__file__).parent / "saved"


def replay_saved(path):
    history_class = SpellingHistory if path.stem.startswith("spelling-") else History
    with opened_campus() as campus:
        return history_class(campus).replay(json_lines(path.read_text()))
