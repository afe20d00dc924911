"""Publish/subscribe core of the chat server. It does no I/O: time is an argument and sessions are opaque.

Each group has one topic. A screen is one connected client, such as a browser tab or a terminal. A user subscribes to
all of their groups, a moderator (censor) to the one group that they follow. A person can use several screens at once,
and all receive the same events. Subscriptions are leases that expire unless renewed within LEASE_US. Messages are not
queued for disconnected screens, only counted.
"""

from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Set
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from es.codec import Batch
from es.replication.clock_reading import ClockReading
from es.replication.fold import Fold
from nodes.chat.principals import ADVERTISER, USER
from nodes.chat.recent_message_numbers import RecentNumbers
from nodes.chat.wire import FOLLOWING, NOT_HERE, OK, QUORUM, Publish
from nodes.keys.principals import Principal
from nodes.transport.encoding import Encoding, encode_map
from projections.chat.group_membership import NAME, UNKNOWN_GROUP, UNKNOWN_USER, GroupRegistry

LEASE_US: Final = 6_000_000
SETTLING_US: Final = LEASE_US
"""For this long after a server failover, reconnecting users are not announced with a HERE event."""

HOLD_US: Final = 1_500_000
"""How long a new primary delays messages, so that the old primary's clients can reconnect and miss nothing."""

LOADED_WITHIN_US: Final = 3_000_000
"""How much longer than HOLD_US a new primary delays messages while waiting for the stores to reply."""

UNREAD_MAX: Final = 256
"""Maximum number of unacknowledged events per client. Further events are dropped and missed messages reported."""

DELIVERIES_MAX: Final = 2_000
"""Maximum number of deliveries per loop iteration. A primary whose loop stalls loses its role."""

PUBLICATIONS_MAX: Final = 1_000
"""Maximum number of events awaiting delivery. Beyond it, publishing is refused."""

NAMED_MAX: Final = 20
"""Largest group in which every arrival and departure is announced, even to clients that asked for counts only."""


@dataclass(eq=False, slots=True)
class Subscriber[S: Hashable]:
    """One subscribed client connection, called a screen.

    `topics` is shared by all screens of one person. `sent` counts the events addressed to the screen, `read` those that
    it has acknowledged, and `missed` the dropped messages that have not been reported to it yet.
    """

    who: Principal
    session: S
    encoding: Encoding
    until_us: int
    topics: set[str] = field(default_factory=set)
    sent: int = 0
    read: int = 0
    missed: int = 0
    shown: Mapping[str, int] | None = None
    """Number of the last message shown before login, by group. None once missed messages have been reported."""

    is_told: bool = False
    """Whether the client asked for GROUPS and MISSED events."""

    wants_counts: bool = False
    """Whether the client receives online counts for large groups instead of HERE and GONE events."""


@dataclass(eq=False, slots=True)
class OnlineUser[S: Hashable]:
    """An online user or moderator, with their subscriptions and connected clients (screens)."""

    topics: set[str] = field(default_factory=set)
    screens: dict[S, Subscriber[S]] = field(default_factory=dict)


@dataclass(eq=False, slots=True)
class _QueuedEvent:
    """An event for many clients, serialized at most once per format (msgpack or JSON).

    `received_us` is when a message was received, in µs since boot, or None for a notification.
    """

    body: Mapping[str, Any]
    received_us: int | None
    payloads: dict[Encoding, bytes] = field(default_factory=dict)

    def payload(self, encoding: Encoding) -> bytes:
        if encoding not in self.payloads:
            self.payloads[encoding] = encode_map(dict(self.body), encoding)
        return self.payloads[encoding]


class Delivery[S: Hashable](NamedTuple):
    """An encoded event for one client. `number` is its sequence number among that client's events."""

    session: S
    payload: bytes
    number: int


class SubscriptionHub[S: Hashable]:
    """Track subscriptions to chat groups and fan out events to them.

    `registry` holds only committed state, because a login checked against uncommitted state could miss a membership. It
    starts from the `begin` argument, if given, and is otherwise empty.
    """

    def __init__(self, begin: Fold | None = None) -> None:
        self._registry_fold = Fold([GroupRegistry()])
        if begin is not None:
            self._registry_fold.restore(begin.to_plain())
            self._registry_fold.seq = begin.seq
        self.topics: dict[str, dict[Principal, OnlineUser[S]]] = {}
        self.people: dict[Principal, OnlineUser[S]] = {}
        """The users and moderators that are online."""
        self.screens: OrderedDict[S, Subscriber[S]] = OrderedDict()
        """The subscribed client connections, ordered by last lease renewal, oldest first."""

        self._online_counts = Counter[str]()
        self._settling_ends_us = 0
        self._delay_until_us: int | None = None
        self._delayed_messages: set[tuple[str, int]] = set()
        self._recent_numbers = RecentNumbers()
        self._loaded_stores: set[Hashable] = set()
        self._delivery_queue: deque[tuple[_QueuedEvent, Iterator[Subscriber[S]]]] = deque()
        self.published = self.delivered = self.missed = self.lost = 0
        self.on_sent: Callable[[int], None] = lambda _: None
        """Called after a message or advert has been sent to all recipients, with its arrival time in µs since boot."""

    @property
    def registry(self) -> GroupRegistry:
        """The committed groups and users."""
        machine = self._registry_fold.machines[NAME]
        assert isinstance(machine, GroupRegistry)
        return machine

    @property
    def is_full(self) -> bool:
        """Whether the delivery queue is too long to accept another message."""
        return len(self._delivery_queue) >= PUBLICATIONS_MAX

    # -- committed state

    def apply_batches(self, batches: Iterable[Batch]) -> None:
        """Apply committed batches and update the topics and subscriptions to match."""
        for batch in batches:
            self._registry_fold.apply(batch)
        groups, users = self.registry.groups, self.registry.users
        for group in groups.keys() - self.topics.keys():
            self.topics[group] = {}
        for principal, person in list(self.people.items()):
            wanted_groups = users.get(principal.name) if principal.kind == USER else person.topics & groups.keys()
            if wanted_groups is None:
                for screen in list(person.screens.values()):
                    self._remove_client(screen)
            elif wanted_groups != person.topics:
                self._subscribe(principal, wanted_groups)
                self._send_groups(person)
        for group in self.topics.keys() - groups.keys():
            del self.topics[group]

    # -- manager failover

    def start_as_primary(self, now_us: int) -> None:
        """Start as the new primary, with no subscribers.

        To let clients reconnect, messages are delayed until HOLD_US has passed and the recent message numbers of two
        stores have been loaded (`record_stored_numbers`).
        """
        self.screens.clear()
        self.people.clear()
        self._online_counts.clear()
        self._delivery_queue.clear()
        for topic in self.topics.values():
            topic.clear()
        self._settling_ends_us = now_us + SETTLING_US
        self._delay_until_us = now_us + HOLD_US
        self._delayed_messages.clear()
        self._recent_numbers = RecentNumbers()
        self._loaded_stores.clear()

    def needs_numbers_from(self, store: Hashable) -> bool:
        """Return whether the numbers of the recent messages in `store` still have to be loaded after a failover."""
        return self._delay_until_us is not None and store not in self._loaded_stores

    def record_stored_numbers(self, store: Hashable, numbers: Mapping[str, Iterable[int]]) -> None:
        """Record a store's recent message numbers, by group."""
        if self.needs_numbers_from(store):
            self._loaded_stores.add(store)
            for group, known_numbers in numbers.items():
                self._recent_numbers.add_stored(group, known_numbers)

    def should_delay(self, message: Publish) -> bool:
        """Return whether a message must be delayed after a failover, and remember it if so."""
        if self._delay_until_us is None:
            return False
        self._delayed_messages.add((message.group, message.number))
        return True

    def _end_failover_delay(self) -> None:
        """End the message delay that follows a failover, and tell each client which messages it missed.

        Delayed messages do not count as missed.
        """
        self._delay_until_us = None
        for group, number in self._delayed_messages:
            self._recent_numbers.remove(group, number)
        self._delayed_messages.clear()
        for screen in self.screens.values():
            self._send_missed_numbers(screen)

    # -- subscriptions

    def login(
        self,
        who: Principal,
        session: S,
        encoding: Encoding,
        now_us: int,
        *,
        again: bool,
        shown: Mapping[str, int] | None = None,
        counts: bool = False,
    ) -> str:
        """Subscribe a user to their groups and announce their arrival (exercise operation OP1).

        Return the reply code.
        """
        groups = self.registry.users.get(who.name)
        if groups is None:
            return UNKNOWN_USER
        was_here = who in self.people
        self._add_client(who, session, encoding, now_us, groups, shown, counts=counts)
        if not was_here and not (again and now_us < self._settling_ends_us):
            self._notify_presence({"tipo": "HERE", "user": who.name}, groups)
        return OK

    def logout(self, who: Principal, session: S) -> None:
        """Unsubscribe a client (exercise operation OP3).

        A user's departure is announced when their last client is gone.
        """
        screen = self.screens.get(session)
        if screen is not None:
            self._remove_client(screen)

    def subscribe_moderator(
        self,
        who: Principal,
        session: S,
        encoding: Encoding,
        group: str,
        now_us: int,
        shown: Mapping[str, int] | None = None,
    ) -> str:
        """Subscribe a moderator, with all of their clients, to one group (exercise operation OP4).

        Return the reply code.
        """
        if group not in self.topics:
            return UNKNOWN_GROUP
        screen = self.screens.get(session)
        if screen is not None and screen.topics and group not in screen.topics:
            return FOLLOWING
        self._add_client(who, session, encoding, now_us, {group}, shown)
        return OK

    def renew(self, who: Principal, session: S, read: int, now_us: int) -> tuple[str, int]:
        """Renew a client's lease and record that it has read `read` events.

        Return the reply code and the number sent.
        """
        screen = self.screens.get(session)
        if screen is None:
            return NOT_HERE, 0
        screen.read = max(screen.read, min(read, screen.sent))
        screen.until_us = now_us + LEASE_US
        self.screens.move_to_end(session)
        if screen.missed and screen.is_told and screen.sent - screen.read < UNREAD_MAX:
            self._send({"tipo": "MISSED", "count": screen.missed}, [screen])
            screen.missed = 0
        return OK, screen.sent

    def online_counts(self, session: S) -> Mapping[str, int] | None:
        """Return the number of online users in each of a client's large groups, or None if it wants no counts."""
        screen = self.screens.get(session)
        if screen is None or not screen.wants_counts:
            return None
        return {group: self._online_counts[group] for group in screen.topics if self._is_large_group(group)}

    def tick(self, now_us: int) -> None:
        """Expire leases, and end the post-failover message delay when it is due."""
        if self._delay_until_us is not None:
            is_loaded = len(self._loaded_stores) >= QUORUM or now_us >= self._delay_until_us + LOADED_WITHIN_US
            if is_loaded and now_us >= self._delay_until_us:
                self._end_failover_delay()
        while self.screens:
            screen = next(iter(self.screens.values()))
            if screen.until_us > now_us:
                return
            self.lost += 1
            self._remove_client(screen, lost=True)

    def deadline(self) -> int | None:
        """Return the time, in µs since boot, at which `tick` or `deliveries` next has work to do, or None."""
        if self._delivery_queue:
            return 0
        expiry_us = next((screen.until_us for screen in self.screens.values()), None)
        if self._delay_until_us is None or len(self._loaded_stores) < QUORUM:
            return expiry_us
        return self._delay_until_us if expiry_us is None else min(expiry_us, self._delay_until_us)

    def _add_client(
        self,
        principal: Principal,
        session: S,
        encoding: Encoding,
        now_us: int,
        groups: Set[str],
        shown: Mapping[str, int] | None,
        *,
        counts: bool = False,
    ) -> None:
        """Add or refresh a client connection and subscribe it to `groups`.

        Reset its event counters unless this is a retry.
        """
        person = self.people.setdefault(principal, OnlineUser())
        screen = self.screens.get(session)
        is_repeated = screen is not None and shown is not None
        if screen is None:
            screen = Subscriber(principal, session, encoding, 0, person.topics)
            self.screens[session] = person.screens[session] = screen
        screen.until_us = now_us + LEASE_US
        self.screens.move_to_end(session)
        if person.topics != groups:
            self._subscribe(principal, groups)
            self._send_groups(person)
        if is_repeated:
            return
        screen.sent = screen.read = 0
        screen.shown, screen.is_told, screen.wants_counts = shown, shown is not None, counts
        if self._delay_until_us is None:
            self._send_missed_numbers(screen)

    def _subscribe(self, principal: Principal, groups: Iterable[str]) -> None:
        """Replace a person's subscriptions with `groups`."""
        person = self.people[principal]
        wanted_groups = set(groups)
        for group in person.topics - wanted_groups:
            del self.topics[group][principal]
            self._online_counts[group] -= principal.kind == USER
        for group in wanted_groups - person.topics:
            self.topics[group][principal] = person
            self._online_counts[group] += principal.kind == USER
        person.topics.clear()
        person.topics.update(wanted_groups)

    def _remove_client(self, screen: Subscriber[S], *, lost: bool = False) -> None:
        """Remove a client connection. If it was the person's last one, mark the person as offline."""
        principal, person = screen.who, self.people[screen.who]
        del self.screens[screen.session], person.screens[screen.session]
        if person.screens:
            return
        groups = set(person.topics)
        self._subscribe(principal, ())
        del self.people[principal]
        if principal.kind == USER:
            self._notify_presence({"tipo": "GONE", "user": principal.name, "lost": lost}, groups)

    # -- publishing

    def publish(self, who: Principal, message: Publish, now: ClockReading) -> int | None:
        """Queue a message (OP2) or advert (OP6) for every client subscribed to the group.

        Return the number of users' clients addressed (moderators are not counted), or None if the group does not exist.
        """
        topic = self.topics.get(message.group)
        if topic is None:
            return None
        self._recent_numbers.add(message.group, message.number)
        body = {"group": message.group, "number": message.number, "author": who.name, "text": message.text}
        kind = "ADVERT" if who.kind == ADVERTISER else "MESSAGE"
        screens = [screen for person in topic.values() for screen in person.screens.values()]
        self._publish({"tipo": kind, **body, "at_us": now.wall_us}, screens, now.boot_us)
        return sum(screen.who.kind == USER for screen in screens)

    def _notify_presence(self, body: Mapping[str, Any], groups: Iterable[str]) -> None:
        """Queue an online or offline notification once for each client subscribed to any of `groups`."""
        screens: dict[Subscriber[S], None] = {}
        for group in groups:
            is_large = self._is_large_group(group)
            for person in self.topics[group].values():
                for screen in person.screens.values():
                    if not (is_large and screen.wants_counts):
                        screens[screen] = None
        self._publish(body, list(screens))

    def _send_missed_numbers(self, screen: Subscriber[S]) -> None:
        """Send a newly logged-in client its groups and the numbers of the messages that it missed."""
        shown_numbers, screen.shown = screen.shown, None
        if shown_numbers is None:
            return
        missed_numbers = {
            group: self._recent_numbers.numbers_after(group, shown_numbers[group])
            for group in sorted(screen.topics & shown_numbers.keys())
        }
        numbers = {group: missed for group, missed in missed_numbers.items() if missed}
        missed = sum(map(len, numbers.values()))
        self._send({**self._groups_event(screen.topics), "missed": missed, "numbers": numbers}, [screen])

    def _send_groups(self, person: OnlineUser[S]) -> None:
        """Send a person's new group list to their clients, except those waiting for the post-failover delay to end."""
        screens = [screen for screen in person.screens.values() if screen.is_told and screen.shown is None]
        self._send(self._groups_event(person.topics), screens)

    def _groups_event(self, topics: Iterable[str]) -> Mapping[str, Any]:
        return {"tipo": "GROUPS", "newest": {group: self._recent_numbers.newest(group) for group in sorted(topics)}}

    def _is_large_group(self, group: str) -> bool:
        return len(self.registry.groups.get(group, ())) > NAMED_MAX

    def _publish(self, body: Mapping[str, Any], screens: list[Subscriber[S]], asked_us: int | None = None) -> None:
        self.published += 1
        self._send(body, screens, asked_us)

    def _send(self, body: Mapping[str, Any], screens: list[Subscriber[S]], asked_us: int | None = None) -> None:
        if screens:
            self._delivery_queue.append((_QueuedEvent(body, asked_us), iter(screens)))

    def deliveries(self) -> Iterator[Delivery[S]]:
        """Yield up to DELIVERIES_MAX queued deliveries, in order."""
        for _ in range(DELIVERIES_MAX):
            if not self._delivery_queue:
                return
            event, screens = self._delivery_queue[0]
            screen = next(screens, None)
            if screen is None:
                self._delivery_queue.popleft()
                if event.received_us is not None:
                    self.on_sent(event.received_us)
                continue
            screen.sent += 1
            if screen.sent - screen.read > UNREAD_MAX:
                self.missed += 1
                screen.missed += event.received_us is not None
                continue
            self.delivered += 1
            yield Delivery(screen.session, event.payload(screen.encoding), screen.sent)
