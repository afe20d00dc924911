"""Create the faculties that an uploaded file names but the cluster does not have."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.imports.requests import RequestImport
from nodes.rooms.principals import Principal
from ops.cluster.faculties.watcher import FacultyWatcher
from ops.rooms.services.new_faculties import add_faculties, offer_faculties
from ops.terminal.options import ClusterOptions

_adding = threading.Lock()
"""Makes the second request of a double click wait for the first, and then find nothing left to add."""


class UnknownFaculties:
    """The unknown faculties of an uploaded file. Its methods block, so call them in a worker thread.

    `read` parses the file with the given faculty names. `error` says why the last attempt to add them failed.
    """

    def __init__(
        self,
        config: ClusterConfig,
        directory: Path,
        parsed_file: RequestImport,
        read: Callable[[Mapping[int, str]], RequestImport],
    ) -> None:
        self._config, self._cluster, self._read = config, ClusterOptions(directory), read
        self._unknown_names = parsed_file.unknown_faculties
        self.offer = offer_faculties(self._cluster, config, self._unknown_names)
        self.error: str | None = None

    def __bool__(self) -> bool:
        return bool(self.offer.names or self.offer.typos)

    def add(self, operator: Principal, confirmed_names: Collection[str]) -> Sequence[str] | None:
        """Create the offered faculties and the `confirmed_names` typos. Return their names, or None on failure."""
        with _adding:
            offer = offer_faculties(self._cluster, self._config, self._unknown_names, confirmed_names)
            self.error = None
            if offer.steps is not None:
                self.offer = offer
                return None
            try:
                if offer.names:
                    add_faculties(self._cluster, self._config, offer, operator)
                    FacultyWatcher(self._config, self._cluster.directory).refresh()
            except EsError as error:
                self.error = str(error)
                return None
            return offer.names

    def read_again(self) -> tuple[RequestImport, UnknownFaculties | None]:
        """Parse the file with the cluster's current faculties. Also return those that are still unknown."""
        parsed_file = self._read(self._config.faculty_names())
        return parsed_file, UnknownFaculties(self._config, self._cluster.directory, parsed_file, self._read) or None
