"""Send a term's sections every night: python sync_sections.py TERM FILE URL..."""

import csv
import os
import sys

import aulario

term, path, *urls = sys.argv[1:]
with open(path, encoding="utf-8-sig", newline="") as file:
    rows = list(csv.DictReader(file))  # with the columns id, faculty, program, group, seats and hours

with aulario.connect(urls, token=os.environ["ROOMS_TOKEN"], ca=os.environ.get("ROOMS_CA")) as client:
    if warning := client.import_sections(term, rows, release_missing=True, plan=True).warning:
        sys.exit(warning)
    result = client.import_sections(term, rows, release_missing=True)

for section in result.sections:
    print(section.id, section.status, *section.rooms or [section.reason])
for missing in result.missing:
    print("released:" if missing.released else "not in the list:", missing.program, missing.group or "")
