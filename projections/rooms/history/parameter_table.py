"""The distinct request parameters of a history, most of which belong to closed terms.

A closed term's parameters are kept compressed until one of them is first read.
Code that concerns one term should use `parameters_of_term` and `term_of`, which leave the other terms compressed.
"""

from array import array
from collections.abc import Collection, Iterator, Sequence
from typing import Any, overload

from es.codec import Plain
from es.log.snapshot import compress, decompress
from projections.rooms.history.records import InternedValues, RequestParameters


class ParameterTable(Sequence[RequestParameters]):
    """Stores each distinct `RequestParameters` once and identifies it by its index, like `InternedValues`."""

    def __init__(self) -> None:
        self._decoded_parameters: list[RequestParameters | None] = []
        self._term_names = InternedValues[str]()
        self._term_numbers = array("I")
        """For each index, the number of its term in `_term_names`."""
        self._indexes_by_term: dict[str, array[int]] = {}
        self._compressed_by_closed_term: dict[str, Plain] = {}
        """The compressed parameters of each closed term."""
        self._open_term_index_by_value: dict[RequestParameters, int] = {}
        """The indexes of the parameters in open terms. No request is added to a closed term."""

    @property
    def values(self) -> Sequence[RequestParameters]:
        """All parameters, by index."""
        return self

    def __len__(self) -> int:
        return len(self._decoded_parameters)

    @overload
    def __getitem__(self, index: int) -> RequestParameters: ...
    @overload
    def __getitem__(self, index: slice) -> list[RequestParameters]: ...
    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, slice):
            return [self[number] for number in range(len(self))[index]]
        if self._decoded_parameters[index] is None:
            term = self.term_of(index)
            self._load(term, decompress(self._compressed_by_closed_term[term]))
        return self._decoded_parameters[index]

    def term_of(self, index: int) -> str:
        return self._term_names.values[self._term_numbers[index]]

    def parameters_of_term(self, term: str) -> Iterator[tuple[int, RequestParameters]]:
        """Yield the index and value of each of a term's parameters."""
        return ((index, self[index]) for index in self._indexes_by_term.get(term, ()))

    def cross_listed_names(self, term: str) -> Iterator[tuple[int, tuple[str, ...]]]:
        """Yield the index and `Requirements.also` of an open term's parameters that have any."""
        for index in self._indexes_by_term.get(term, ()):
            parameters = self._decoded_parameters[index]
            if parameters is not None and parameters.fit is not None and parameters.fit.also:
                yield index, parameters.fit.also

    def intern(self, value: RequestParameters) -> int:
        """Return the index of a value, adding the value if it is new."""
        index = self._open_term_index_by_value.setdefault(value, len(self._decoded_parameters))
        if index == len(self._decoded_parameters):
            self._decoded_parameters.append(value)
            self._term_numbers.append(self._term_names.intern(value.term))
            if value.term not in self._indexes_by_term:
                self._indexes_by_term[value.term] = array("I")
            self._indexes_by_term[value.term].append(index)
        return index

    def close_term(self, term: str) -> None:
        """Compress the parameters of a term that has been closed, and drop their objects."""
        self._compressed_by_closed_term[term] = compress(self._term_to_plain(term))
        for index, parameters in self.parameters_of_term(term):
            del self._open_term_index_by_value[parameters]
            self._decoded_parameters[index] = None

    def _term_to_plain(self, term: str) -> Any:
        return tuple(parameters.to_plain() for _, parameters in self.parameters_of_term(term))

    def _load(self, term: str, plain_term: Any) -> None:
        for index, fields in zip(self._indexes_by_term[term], plain_term, strict=True):
            self._decoded_parameters[index] = RequestParameters.from_plain(*fields)

    def to_plain(self) -> Plain:
        """Return the table as plain data for `restore`."""
        terms = []
        for term, indexes in self._indexes_by_term.items():
            terms.append(
                (term, indexes.tobytes(), self._compressed_by_closed_term.get(term) or self._term_to_plain(term))
            )
        return self._term_numbers.tobytes(), tuple(terms)

    def restore(self, plain: Any, closed_terms: Collection[str]) -> None:
        """Load the output of `to_plain` into this empty table."""
        if not plain or not isinstance(plain[0], bytes):  # layouts 1 to 3 list the values
            for fields in plain:
                self.intern(RequestParameters.from_plain(*fields))
            for term in closed_terms:
                self.close_term(term)
            return
        term_numbers, terms = plain
        self._term_numbers = array("I", term_numbers)
        self._decoded_parameters = [None] * len(self._term_numbers)
        for term, indexes, saved_term in terms:
            self._term_names.intern(term)
            self._indexes_by_term[term] = array("I", indexes)
            if term in closed_terms:
                self._compressed_by_closed_term[term] = saved_term
            else:
                self._load(term, saved_term)
                self._open_term_index_by_value.update(
                    (parameters, index) for index, parameters in self.parameters_of_term(term)
                )
