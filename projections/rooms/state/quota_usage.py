"""Quota usage per faculty and program, so that none of them can exhaust a quota alone.

A program may use one more unit while total usage + its faculty's usage + its own usage is below the quota. A single
program can therefore use a third of the quota and a single faculty half, and at least as much remains free for the next
one. Nothing is reserved in advance, so no capacity lies idle. This is the dynamic threshold scheme of Choudhury and
Hahne for shared buffers.
"""

from collections import defaultdict
from typing import Any

from es.codec import Plain


class UsageCounters:
    """The quota usage of one faculty or program.

    - `transactions`: stored transactions; `by_term` breaks them down by term number
    - `open_terms`: open terms that it opened; `terms_ever` also counts closed terms
    - `held`: pending proposals (faculties only)
    - `programs`: registered programs (faculties only)
    - `active_programs`: programs with a stored transaction (faculties only); recomputed when a snapshot is restored
    """

    __slots__ = ("active_programs", "by_term", "held", "open_terms", "programs", "terms_ever", "transactions")

    def __init__(self) -> None:
        self.transactions = 0
        self.by_term: defaultdict[int, int] = defaultdict(int)
        self.open_terms = 0
        self.terms_ever = 0
        self.held = 0
        self.programs = 0
        self.active_programs = 0

    def subtract_term(self, term: int) -> None:
        """Subtract the transactions of a closed term."""
        self.transactions -= self.by_term.pop(term, 0)

    def to_plain(self) -> Plain:
        """Return the counters as plain data in a deterministic order."""
        by_term = tuple(sorted(self.by_term.items()))
        return self.transactions, by_term, self.open_terms, self.terms_ever, self.held, self.programs

    @classmethod
    def from_plain(cls, plain: Any) -> UsageCounters:
        """Rebuild the usage counters from a snapshot's plain data (see `to_plain`)."""
        usage = cls()
        usage.transactions, by_term, usage.open_terms, usage.terms_ever, usage.held, usage.programs = plain
        usage.by_term.update(by_term)
        return usage


Pair = tuple[UsageCounters, UsageCounters]
"""The usage of a faculty and of one of its programs."""

_NO_USAGE: UsageCounters = UsageCounters()


class QuotaUsage:
    """The quota usage of all faculties and programs."""

    __slots__ = ("_faculties", "active_programs", "pairs")

    def __init__(self) -> None:
        self._faculties: dict[int, UsageCounters] = {}
        self.pairs: dict[tuple[int, int], Pair] = {}
        """Keyed by faculty id and program id."""
        self.active_programs = 0
        """The number of programs with a transaction in an open term."""

    def used_by(self, faculty_id: int, program_id: int) -> Pair:
        """Return the usage counters of a faculty and a program, for reading only.

        A faculty or program without any usage gets a shared all-zero object, which must not be modified.
        """
        return self.pairs.get((faculty_id, program_id)) or (self._faculties.get(faculty_id, _NO_USAGE), _NO_USAGE)

    def counters_for_update(self, faculty_id: int, program_id: int) -> Pair:
        """Return the usage counters of a faculty and a program for updating, creating them if necessary."""
        pair = self.pairs.get((faculty_id, program_id))
        if pair is None:
            faculty = self._faculties.setdefault(faculty_id, UsageCounters())
            pair = self.pairs[faculty_id, program_id] = faculty, UsageCounters()
        return pair

    def count_transaction(self, term: int, faculty_id: int, program_id: int) -> Pair:
        """Count a new transaction against the quotas of a faculty and a program, and return their usage counters."""
        pair = self.pairs.get((faculty_id, program_id)) or self.counters_for_update(faculty_id, program_id)
        faculty, program = pair
        if not program.transactions:
            faculty.active_programs += 1
            self.active_programs += 1
        faculty.transactions += 1
        program.transactions += 1
        faculty.by_term[term] += 1
        program.by_term[term] += 1
        return pair

    def most_programs_per_faculty(self) -> int:
        """Return the highest number of programs that one faculty has in open terms. Safe to call from any thread."""
        return max((faculty.active_programs for faculty in list(self._faculties.values())), default=0)

    def end_hold(self, faculty_id: int) -> None:
        """Decrement the faculty's number of pending proposals."""
        self._faculties[faculty_id].held -= 1

    def subtract_term(self, term: int) -> None:
        """Subtract the transactions of a closed term from every faculty and program, and drop unused counters."""
        for usage in self._faculties.values():
            usage.subtract_term(term)
        for ids in [ids for ids, (_, program) in self.pairs.items() if term in program.by_term]:
            faculty, program = self.pairs[ids]
            program.subtract_term(term)
            if not program.transactions:
                faculty.active_programs -= 1
                self.active_programs -= 1
                if not program.terms_ever:
                    del self.pairs[ids]

    def to_plain(self) -> Plain:
        """Return all usage as plain data, sorted so that equal histories produce equal data."""
        faculties = tuple((faculty_id, usage.to_plain()) for faculty_id, usage in sorted(self._faculties.items()))
        programs = tuple((ids, pair[1].to_plain()) for ids, pair in sorted(self.pairs.items()))
        return faculties, programs

    def restore(self, plain: Any) -> None:
        """Replace all usage counters with those in a snapshot's plain data (see `to_plain`)."""
        faculties, programs = plain
        self._faculties = {faculty_id: UsageCounters.from_plain(usage) for faculty_id, usage in faculties}
        self.pairs = {ids: (self._faculties[ids[0]], UsageCounters.from_plain(usage)) for ids, usage in programs}
        for faculty, program in self.pairs.values():
            faculty.active_programs += bool(program.transactions)
        self.active_programs = sum(faculty.active_programs for faculty in self._faculties.values())
