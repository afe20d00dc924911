"""Import lists into a log that keeps their tables, and vary their columns."""

from ops.lists.answers.meanings import Answers, parse_value_option
from ops.services.imports.list_reader import ListReader, ReadOptions
from projections.rooms.directory.commands import ChangeDirectory
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import FACULTIES, OPERATOR, Registrar


class TableRegistrar(Registrar):
    """A registrar whose imports keep their answers. `imported` is the list that was read last."""

    def __init__(self):
        super().__init__(has_dates=True)

    def change(self, change):
        assert self.driver.do(ChangeDirectory(f"change {self.seq}", change, OPERATOR)).status == "ACCEPTED"

    def read(self, text, **_options):
        return self.imported

    def answer(self, text, *values, columns=None, forgets=False, list_name="", **roles):
        """Read a list and keep its answers, but book nothing: an import that is interrupted, or for another term."""
        answers = Answers(tuple(map(parse_value_option, values)), False, forgets, tuple(roles.items()))
        reader = ListReader.for_term(self.history, None, TERM, list_name)
        self.imported = reader.read(text.encode(), FACULTIES, ReadOptions(1, columns), answers)
        if self.imported.answers_to_save:
            self.change(self.imported.answers_to_save)
        return self.imported

    def load(self, text, *values, cross_listed=False, list_name="", **answers):
        self.answer(text, *values, list_name=list_name, **answers)
        self.send("", cross_listed=cross_listed, replaces=None, list_name=list_name)
        if self.imported.answers_to_copy and set(self.kinds()) != {"unchanged"}:
            self.change(self.imported.answers_to_copy)
        return self.kinds()

    def load_without_table(self, text):
        """Book a list by its titles and keep no table, as imports did before format level 5."""
        reader = ListReader.for_term(self.history, None, TERM, "")._replace(saved_answers=None)
        self.imported = reader.read(text.encode(), FACULTIES, ReadOptions(1))
        self.send("", cross_listed=False, replaces=None, list_name="")

    def booked(self):
        return sorted(booking.name for booking in self.history.bookings(TERM) if booking.state == "confirmed")

    def notes(self):
        return {note.code: note.values for note in self.imported.answer_notes}

    def roles(self):
        return {column.name: column.role for column in self.imported.column_table.columns}


def with_column(text, title, *cells):
    return "".join(f"{line},{cell}\n" for line, cell in zip(text.splitlines(), (title, *cells), strict=True))
