"""A deterministic state machine that lends lockers for an hour. See docs/develop/new-application.md."""

from es.machine import Accepted, Event, ReadResult, UnknownEvent

NONE_FREE = "no locker is free"


class Lockers:
    name = "lockers"
    layout = 1

    def __init__(self, count):
        self.count = count
        self.due_us = {}  # locker -> return deadline
        self.results = {}  # request id -> (seq of its event, locker or NONE_FREE)

    def fresh(self):
        return Lockers(self.count)

    def decide(self, request_id, now_us):
        if request_id in self.results:
            seq, result = self.results[request_id]
            return ReadResult(result, seq)
        free = [locker for locker in range(1, self.count + 1) if locker not in self.due_us]
        if not free:
            # A denial is a result too: record it, so that every retry gets the same answer.
            return Accepted([Event("Denied", 1, "member", request_id, ())], NONE_FREE)
        return Accepted([Event("Lent", 1, "member", request_id, (free[0],))], free[0])

    def evolve(self, event, seq, ts_us):
        if event.type == "Lent":
            (locker,) = event.body
            self.due_us[locker] = ts_us + 3_600_000_000  # an hour
            self.results[event.request_id] = seq, locker
        elif event.type == "Denied":
            self.results[event.request_id] = seq, NONE_FREE
        elif event.type == "Returned":
            (locker,) = event.body
            del self.due_us[locker]
        else:
            raise UnknownEvent(event.type)

    def next_deadline(self):
        return min(self.due_us.values(), default=None)

    def due(self, now_us, events_max):
        overdue = sorted((due_us, locker) for locker, due_us in self.due_us.items() if due_us <= now_us)
        return [Event("Returned", 1, "es", "", (locker,)) for _, locker in overdue[:events_max]]

    def extend(self, by_us):
        self.due_us = {locker: due_us + by_us for locker, due_us in self.due_us.items()}

    def to_plain(self):
        return tuple(sorted(self.due_us.items())), tuple(sorted(self.results.items()))

    def restore(self, plain):
        self.due_us, self.results = map(dict, plain)
