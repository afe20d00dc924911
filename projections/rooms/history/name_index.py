"""Find a term's bookings by name, text or instructor, without reading all of them.

The index only grows, so it may return too many rows but never too few. A term is indexed on first use, and afterwards
only the rows of new events are added. Snapshots omit the index.
"""

import os
import threading
from array import array
from collections.abc import Callable, Iterable

from projections.rooms.domain.name_matching import search_key, search_words
from projections.rooms.domain.requirements import section_name
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import RequestColumns

_KeysOf = Callable[[Booking], list[str]]


class _TermIndex:
    """The rows of one term by the keys that they have had up to event `seq`."""

    def __init__(self, keys_of: _KeysOf) -> None:
        self.seq = 0
        self.rows_by_key: dict[str, array[int]] = {}
        self._keys_of = keys_of

    def add_new_events(self, history: RequestColumns, term: str) -> None:
        for row in self._corrected_rows(history, term):
            for key in self._keys_of(Booking(history, row, history.seq)):
                if row not in self.rows_by_key.get(key, ()):
                    self._add(key, row)
        keys_by_request: dict[tuple[int, int, int], list[str]] = {}
        for row in self._new_rows(history, term):
            # Many rows may be equal requests. A corrected one also has the names of its earlier versions.
            request = history.asker[row], history.wish[row], row if row in history.versions else -1
            if request not in keys_by_request:
                keys_by_request[request] = self._keys_of(Booking(history, row, history.seq))
            for key in keys_by_request[request]:
                self._add(key, row)
        self.seq = history.seq

    def outdated_rows(self, history: RequestColumns, term: str) -> set[int]:
        """Return the rows whose keys may be missing."""
        return {*self._corrected_rows(history, term), *self._new_rows(history, term)}

    def _new_rows(self, history: RequestColumns, term: str) -> list[int]:
        if (term_history := history.terms.get(term)) is None:
            return []
        first = history.row_count_until(max(self.seq, term_history.opened_seq))
        # `result` lacks a request that another thread has only begun to add.
        end = min(history.row_count_until(term_history.closed_seq or history.seq), len(history.result))
        return [row for row in range(first, end) if history.term_of(row) == term]

    def _corrected_rows(self, history: RequestColumns, term: str) -> list[int]:
        """Return the indexed rows that have been corrected since."""
        indexed_count = history.row_count_until(self.seq)
        versions_by_row = history.versions.copy()  # another thread may add one
        rows = (row for row, versions in versions_by_row.items() if versions[-1].seq > self.seq)
        return [row for row in rows if row < indexed_count and history.term_of(row) == term]

    def _add(self, key: str, row: int) -> None:
        self.rows_by_key.setdefault(key, array("I")).append(row)


class NameIndex:
    """The indexes of all terms. Only the thread that applies events updates them.

    Another thread could index an event that is half applied, and a forked worker would build an index for one use.
    Both read the index as it is, and get the rows that it lacks in addition.
    """

    def __init__(self) -> None:
        self._indexes: dict[tuple[str, _KeysOf], _TermIndex] = {}
        self.assign_to_current_thread()

    def assign_to_current_thread(self) -> None:
        self._writer = _current_thread()

    def rows_by_name(self, history: RequestColumns, term: str, names: Iterable[str]) -> set[int]:
        index, rows = self._index_and_outdated_rows(history, term, _all_names)
        for name in names:
            rows.update(index.rows_by_key.get(name, ()))
        return rows

    def rows_by_instructor(self, history: RequestColumns, term: str, account: str) -> set[int]:
        index, rows = self._index_and_outdated_rows(history, term, _instructors)
        return rows.union(index.rows_by_key.get(account, ()))

    def rows_by_text(self, history: RequestColumns, term: str, text: str) -> set[int]:
        index, rows = self._index_and_outdated_rows(history, term, _searched_texts)
        keys = list(index.rows_by_key)  # a copy, because the writer may add one
        for word in search_words(text):
            keys = [key for key in keys if word in key]
        for key in keys:
            rows.update(index.rows_by_key[key])
        return rows

    def _index_and_outdated_rows(
        self, history: RequestColumns, term: str, keys_of: _KeysOf
    ) -> tuple[_TermIndex, set[int]]:
        index = self._indexes.get((term, keys_of)) or _TermIndex(keys_of)
        if self._writer != _current_thread():
            return index, index.outdated_rows(history, term)
        if index.seq < history.seq and term in history.terms:
            index.add_new_events(history, term)
            self._indexes[term, keys_of] = index
        return index, set()


def _current_thread() -> tuple[int, int]:
    return os.getpid(), threading.get_ident()


def class_index_key(number: int) -> str:
    """Return the name under which the exams and make-up classes of a booking are indexed. No real name has a tab."""
    return f"\t{number}"


def _all_names(booking: Booking) -> list[str]:
    """Return the sections and courses under which any version of a booking was listed, and its class."""
    program = booking.program
    names = {program}
    for seq in (booking.number, *booking.revision_seqs):
        requirements = booking.at(seq).requirements
        names.add(section_name(program, requirements.group))
        if requirements.class_booking:
            names.add(class_index_key(requirements.class_booking))
        for name in requirements.further_names:
            names.update((name, name.rpartition(" ")[0]))
    return sorted(names)


def _instructors(booking: Booking) -> list[str]:
    return list(booking.requirements.instructors)


def _searched_texts(booking: Booking) -> list[str]:
    """Return one key with all that a search reads, because each word may match another text."""
    requirements = booking.requirements
    texts = [
        booking.program,
        f"{booking.program} {requirements.title}",  # a search for courses reads these as one text
        section_name(booking.program, requirements.group),
        *requirements.further_names,
        *(text for _, text in requirements.details),
    ]
    return ["|".join(map(search_key, dict.fromkeys(texts)))]
