"""Keep a copy of the events in SQLite: python copy_events.py DATABASE URL..."""

import json
import os
import sqlite3
import sys

import aulario

path, *urls = sys.argv[1:]
database = sqlite3.connect(path, isolation_level=None)  # each statement commits
database.execute("PRAGMA journal_mode = WAL")
database.execute("CREATE TABLE IF NOT EXISTS events (seq INTEGER PRIMARY KEY, hash, time, type, body)")

with aulario.connect(urls, token=os.environ["ROOMS_TOKEN"], ca=os.environ.get("ROOMS_CA")) as client:
    while True:
        # The position is stored with the data, so a crash cannot skip or repeat an event.
        last = database.execute("SELECT seq, hash FROM events ORDER BY seq DESC").fetchone()
        position = aulario.Receipt(seq=last[0], hash=last[1]) if last else 0
        try:
            for event in client.events(after=position, follow=True):
                row = event.seq, event.hash, event.time.isoformat(), event.type, json.dumps(event.body)
                database.execute("INSERT INTO events VALUES (?, ?, ?, ?, ?)", row)
        except aulario.PositionNotInLog as error:
            print(f"starting again: {error}", flush=True)
            database.execute("DELETE FROM events")
