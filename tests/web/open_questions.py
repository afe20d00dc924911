"""A term whose list has changed in ways that an import cannot apply. It works with a `Site` or an `Api`."""

from tests.process.running_cluster import aulario

HEADER = "Faculty,Course,Section,Students,Hours,Room\n"
FIRST_LIST = {
    "Art": "1,Art,1,20,Mo 8-10,{term}-S",
    "Botany": "2,Botany,1,20,Tu 8-10,{term}-S",
    "Chemistry": "1,Chemistry,1,20,We 8-10,{term}-S",
    "Drama": "1,Drama,1,20,Th 8-10,{term}-S",
    "Law": "2,Law,1,20,We 9-11,{term}-L",
}
CHANGED_LIST = FIRST_LIST | {
    "Art": "1,Art,1,45,Mo 8-10,{term}-S",
    "Botany": "2,Botany,1,20,Tu 12-14,{term}-S",
    "Chemistry": "1,Chemistry,1,20,We 8-10,{term}-L",
    "Drama": "1,Drama,1,20,Fr 8-10,{term}-S",
}


class ChangedTerm:
    """Once `CHANGED_LIST` is imported, four classes have a question. The rooms are TERM-S (30 seats) and TERM-L (60).

    Art's enrollment and Botany's hours were also changed by hand. Law has the room that Chemistry's row names, and no
    room is free at Drama's new hours.
    """

    def __init__(self, site, name, directory):
        self.name = name
        self._site = site
        self._list_path = directory / "list.csv"
        (directory / "rooms.csv").write_text(f"Room,Seats\n{name}-S,30\n{name}-L,60\n")
        site.run("term", "open", name, "--rooms", directory / "rooms.csv", "--yes")
        site.run("term", "dates", name, "2026-08-31", "2026-12-18")
        assert self.send(FIRST_LIST) == 0
        site.run("request", "Talks", 2, 0, "--faculty", 2, "--when", "Fr 8-10", "--term", name)
        self.change("Art", "--seats", 25)
        self.change("Botany", "--when", "Tu 10-12")

    def list_text(self, rows):
        return HEADER + "".join(f"{row.format(term=self.name)}\n" for row in rows.values())

    def send(self, rows=CHANGED_LIST, *further_options):
        """Import a list, and return the exit status."""
        self._list_path.write_text(self.list_text(rows))
        options = "--term", self.name, "--keep-rooms", "--yes", "--dir", self._site.cluster.directory
        return aulario("import", self._list_path, *options, *further_options).returncode

    def allocation(self, course):
        return next(row for row in self._site.rows("allocations", "--term", self.name) if row["program"] == course)

    def change(self, course, *options):
        self._site.run("change", self.allocation(course)["transaction_id"], *options)

    def asked_sections(self):
        rows = self._site.rows("today", "--term", self.name)
        return sorted(row["section"] for row in rows if row["kind"] == "row_not_applied")
