"""Long lists for the fixture `office`, sent as a nightly job sends them."""

from pathlib import Path

from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import HEADER, WEEKDAYS, ranged

LIMIT = "--release-limit", "25%"
SLOTS = [f"{weekday} {hour}:00-{hour + 1}:00" for hour in range(8, 18) for weekday in WEEKDAYS]


def rows(count, name="Art", **fields):
    return "".join(ranged(f"{name} {100 + number}", SLOTS[number % len(SLOTS)], **fields) for number in range(count))


def send(text, *options, faculty=1, path=Path("list.csv")):
    path.write_text(HEADER + text)
    return run_command("import", path, "--faculty", faculty, "--yes", "--release-missing", *options)
