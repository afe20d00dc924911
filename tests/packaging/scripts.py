"""Run the manual's Python scripts with an installed wheel."""

import csv
import json
import sqlite3
import subprocess
from contextlib import closing, contextmanager, suppress

from tests.packaging.environments import REPOSITORY


@contextmanager
def running_script(environment, name, *arguments, **settings):
    command = [environment.directory / "bin/python", REPOSITORY / "docs/examples" / name, *arguments]
    with subprocess.Popen(command, env=environment.environ | settings, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def write_sections(path, count, faculties=1):
    """Write a list for `sync_sections.py`, spread over 60 meeting times."""
    with path.open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(["id", "faculty", "program", "group", "seats", "hours"])
        for number in range(count):
            day, hour = ("Mo", "Tu", "We", "Th", "Fr")[number % 5], 8 + number // 5 % 12
            course = number // 10
            hours = f"{day} {hour}:00-{hour}:50"
            writer.writerow([f"CRN{number}", 1 + course % faculties, f"Course {course}", number % 10, 10, hours])
    return path


def copied_events(path):
    """Return the number, hash and body of each event in the database of `copy_events.py`."""
    with suppress(sqlite3.OperationalError), closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as database:
        rows = database.execute("SELECT seq, hash, body FROM events ORDER BY seq")
        return [(seq, batch_hash, json.loads(body)) for seq, batch_hash, body in rows]
    return []  # the script has not created it yet


def as_copied(exported_events):
    return [(event["seq"], event["hash"], event["body"]) for event in exported_events]
