"""Change the rooms of the site in `two_terms`, and read the result."""

from ops.services.terms.room_names import rooms_by_name
from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.registrar import Registrar

JUNE = "2027-06-15"


def open_year(site, day=JUNE):
    site.run("request", "Talk", 1, 0, "--faculty", 1, "--when", f"{day} 7-8", "--open-year")


def room_list(**changed_rows):
    """Return the rooms of `two_terms`. A row is `SEATS,FEATURES,FACULTY`, or None for a removed room."""
    rows = {"Ash": "40,,", "Elm": "40,,", "Oak": "40,,", "Fir": "10,,"} | changed_rows
    lines = [f"{name},{'North' if name in ('Ash', 'Elm') else 'South'},{row}" for name, row in rows.items() if row]
    return "\n".join(["Room,Building,Seats,Equipment,Faculty", *lines])


def upload(site, term, rooms, language="en"):
    page = site.browse("/periodos", language=language)
    page.fill("#periodo", term)
    page.upload("#archivo", Upload("rooms.csv", rooms.encode()))
    page.submit()
    return page


def term_open(site, term, rooms, *options, directory=None):
    file = site.cluster.directory.parent / "changed.csv"
    file.write_text(rooms)
    result = aulario(
        "term", "open", term, "--rooms", file, "--yes", *options, "--dir", directory or site.cluster.directory
    )
    return result.returncode, " ".join(result.stderr.split())


def room_in_terms(site, name):
    history = Registrar(site, site.cluster.directory.parent).history()
    rooms = {}
    for term in history.terms.values():
        if room := rooms_by_name(term.catalog).get(name):
            rooms[term.name] = room
    return rooms


def seats(site, name="Elm"):
    return {term: room.seats for term, room in room_in_terms(site, name).items()}


def edit_form(site, room, day, language="en"):
    page = site.browse(f"/aulas/semana?aula={room}&fecha={day}", language=language)
    page.click("Edit the room" if language == "en" else "Editar el aula")
    return page
