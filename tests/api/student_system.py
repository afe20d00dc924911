"""A student system that sends a list every night, through one of the front ends."""

from urllib.parse import urlencode

import aulario
from tests.process.running_cluster import aulario as run_aulario

FRONT_ENDS = ("api", "directory", "url")
TITLES = "CRN Course Sec Size Hours Kind Live Rhythm Teacher Mail"
ROWS = [
    "9101|Algebra|01|25|Mo 8-10|Theory|Y|Every|Ana|ana@example.edu",
    "9102|Botany|01|25|Tu 8-10|Bench|Y|Every|Eva|eva@example.edu",
    "9103|Civics|01|25|We 8-10|Theory|N|Every|Tom|tom@example.edu",
    "9104|Drawing|01|25|Th 8-10|Theory|Y|Second|TBA|TBA",
    "9105|Ecology|01|25|Mo 10-12|Theory|Y|Every|Eva|eva@example.edu",
    "9105|Ecology|01|25|Fr 10-12|Bench|Y|Every|Eva|eva@example.edu",
    "9106|Fencing|01|25|Fr 8-10|Theory|Y|Intro|Tom|tom@example.edu",
]


class StudentSystem:
    def __init__(self, writer, file):
        self.writer, self.file, self.preview = writer, file, ""
        self.rows = [dict(zip(TITLES.split(), row.split("|"), strict=True)) for row in ROWS]

    def write(self, titles):
        lines = [titles.split(), *([row.get(title, "North") for title in titles.split()] for row in self.rows)]
        self.file.write_text("".join(",".join(line) + "\n" for line in lines))

    def send_file(self, front_end, token=None, **options):
        """Return each section's change by its name, or the error message."""
        api, term, token = self.writer.api, self.writer.term, token or self.writer.token
        if front_end == "api":
            query = urlencode({name.replace("sheets", "sheet"): value for name, value in options.items()}, doseq=True)
            path, headers = f"/terms/{term}/sections?{query}", {"Content-Type": "application/octet-stream"}
            reply = api.call("PUT", path, self.file.read_bytes(), token=token, headers=headers)
            assert reply.status in (200, 403, 422), reply.content
            return reply.json.get("detail") or {each["name"]: each["change"] for each in reply.json["sections"]}
        with aulario.connect(api.url, token=token) if front_end == "url" else aulario.connect(api.directory) as client:
            try:
                return {each.name: each.change for each in client.import_sections(term, self.file, **options).sections}
            except aulario.InvalidArgument as error:
                return str(error)

    def export(self, titles, *options):
        """Import a file with these columns. Return the command's exit status and its messages."""
        self.write(titles)
        place = "--faculty", 1, "--term", self.writer.term, "--dir", self.writer.api.directory
        process = run_aulario("import", self.file, *place, "--yes", "--release-missing", *options)
        self.preview = " ".join(process.stdout.split())
        return process.returncode, " ".join(process.stderr.split())

    def sections(self, *omitted):
        names = {"id": "CRN", "program": "Course", "group": "Sec", "seats": "Size", "hours": "Hours"}
        return [
            {"faculty": 1} | {field: row[title] for field, title in names.items() if field not in omitted}
            for row in self.rows
            if row["Live"] == "Y"
        ]

    def put(self, *omitted):
        self.writer.send_list(self.sections(*omitted), "?release_missing=true&release_limit=100")

    def call_python(self, *omitted):
        with aulario.connect(self.writer.api.directory) as client:
            client.import_sections(self.writer.term, self.sections(*omitted), release_missing=True)

    def bookings(self):
        """Return each booking's request, rooms, size, accounts and meetings, by its course and first weekday."""
        with aulario.connect(self.writer.api.url, token=self.writer.token) as client:
            return {
                (each.name, f"{each.meetings[0].start:%a}"): (
                    each.id, each.rooms, each.seats, each.accounts, [meeting.start for meeting in each.meetings]
                )
                for each in client.bookings(term=self.writer.term)
            }  # fmt: skip
