"""A campus whose log records who sent each command."""

from contextlib import contextmanager

from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.spring_campus import SpringCampus


class AttributedCampus(SpringCampus):
    attribution = None

    @contextmanager
    def acting_as(self, attribution):
        self.attribution = attribution
        yield
        self.attribution = None

    def decide(self, command, *, expire_first=True):
        if self.attribution is not None:
            command = command._replace(attribution=self.attribution)
        return super().decide(command, expire_first=expire_first)

    def history(self):
        return RequestHistory.of(self.batches)
