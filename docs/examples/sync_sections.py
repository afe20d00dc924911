"""Send a term's sections every night: python sync_sections.py TERM FILE URL..."""

import os
import sys

import aulario

term, path, *urls = sys.argv[1:]

with aulario.connect(urls, token=os.environ["ROOMS_TOKEN"], ca=os.environ.get("ROOMS_CA")) as client:
    try:
        result = client.import_sections(term, path, release_missing=True)
    except aulario.Refused as refusal:  # the export may be incomplete, or for another term
        sys.exit(f"{refusal.code}: {refusal}")

for note in result.notes:
    print(note, file=sys.stderr)
for section in result.sections:
    print(section.id or section.name, section.status, *section.rooms or [section.reason])
for missing in result.missing:
    print("released:" if missing.released else "not in the list:", missing.program, missing.group or "")
for member in result.missing_members:
    print("left its class:" if member.released else "not in the list:", member.name)
