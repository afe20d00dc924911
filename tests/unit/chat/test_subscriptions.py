"""Who is subscribed to what, who hears what, and how a screen knows that it missed something."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest

from es.replication.clock_reading import ClockReading
from es.replication.fold import Fold
from nodes.chat import subscriptions
from nodes.chat.recent_message_numbers import KEPT_MAX, RecentNumbers
from nodes.chat.subscriptions import HOLD_US, LEASE_US, NAMED_MAX, SETTLING_US, UNREAD_MAX, SubscriptionHub
from nodes.chat.wire import Publish
from nodes.keys.principals import Principal
from nodes.transport.encoding import Encoding, parse
from projections.chat.events import GroupCreated, GroupDestroyed, Joined, Left, UserDestroyed
from projections.chat.group_membership import GroupRegistry
from tests.unit.chat.founded import batch_of, founded

ANA, LUIS, EVA = Principal("user", "ana"), Principal("user", "luis"), Principal("censor", "eva")
OWN = {"ana": ["one", "two"], "luis": ["one", "two"]}
NOW = ClockReading(boot_us=7, wall_us=1_766_000_000_000_000)


def founded_hub() -> SubscriptionHub[str]:
    """It has led for long."""
    hub: SubscriptionHub[str] = SubscriptionHub()
    hub.follow(founded(OWN))
    return hub


def test_a_hub_may_begin_with_a_state_of_the_log() -> None:
    state = Fold([GroupRegistry()])
    for batch in founded(OWN):
        state.apply(batch)
    hub: SubscriptionHub[str] = SubscriptionHub(state)
    hub.follow([batch_of([GroupCreated("three")], first_seq=state.seq + 1)])
    assert hub.topics.keys() == {"one", "two", "three"}


def login(
    hub: SubscriptionHub[str], who: Principal, *, session: str | None = None, now_us: int = 0, again: bool = False,
    shown: Mapping[str, int] | None = None, counts: bool = False,
) -> None:  # fmt: skip
    asked = hub.login(who, session or who.name, Encoding.JSON, now_us, again=again, shown=shown, counts=counts)
    assert asked == "OK"


def heard(hub: SubscriptionHub[str]) -> list[tuple[str, str, int]]:
    """By session: which kind of event, and its number."""
    return [(one.session, parse(one.payload).items[0]["tipo"], one.number) for one in hub.deliveries()]


def said(hub: SubscriptionHub[str], session: str) -> list[Mapping[str, Any]]:
    """The events for one screen."""
    return [parse(one.payload).items[0] for one in hub.deliveries() if one.session == session]


def publish(hub: SubscriptionHub[str], *numbers: int, group: str = "one") -> None:
    for number in numbers:
        hub.publish(ANA, Publish(group, number, "text"), NOW)


def begun_hub() -> SubscriptionHub[str]:
    """It begins to lead at 0, and two stores have told it what they have."""
    hub = founded_hub()
    hub.begin(0)
    hub.load(1, {"one": [3, 2, 1]})
    hub.load(2, {"one": [4, 2, 1], "two": [5]})
    return hub


def test_a_notice_comes_once_however_many_groups_are_shared() -> None:
    hub = founded_hub()
    login(hub, LUIS)
    assert heard(hub) == [("luis", "HERE", 1)]
    login(hub, ANA)
    assert sorted(heard(hub)) == [("ana", "HERE", 1), ("luis", "HERE", 2)]


def test_a_message_counts_the_screens_of_users_and_not_that_of_a_censor() -> None:
    hub = founded_hub()
    for session in ("phone", "computer"):
        login(hub, LUIS, session=session)
    assert hub.track(EVA, "eva", Encoding.JSON, "one", 0) == "OK"
    assert hub.publish(ANA, Publish("one", 1, "text"), NOW) == 2


def test_a_person_has_several_screens_and_is_gone_with_the_last_one() -> None:
    hub = founded_hub()
    login(hub, LUIS)
    login(hub, ANA, session="phone")
    heard(hub)
    login(hub, ANA, session="computer")
    assert heard(hub) == [], "the others knew already that she is here"
    publish(hub, 1)
    assert sorted(session for session, _, _ in heard(hub)) == ["computer", "luis", "phone"]
    hub.logout(ANA, "phone")
    assert heard(hub) == []
    assert hub.renew(ANA, "phone", 0, 0)[0] == "NOT_HERE"
    assert hub.renew(ANA, "computer", 0, 0)[0] == "OK"
    hub.logout(ANA, "computer")
    assert heard(hub) == [("luis", "GONE", 4)]


def test_who_comes_back_to_a_new_manager_is_no_news() -> None:
    hub = founded_hub()
    hub.begin(0)
    login(hub, LUIS, again=True, now_us=1)
    login(hub, ANA, again=True, now_us=SETTLING_US)
    assert [kind for _, kind, _ in heard(hub)] == ["HERE", "HERE"], "only the one who was away for longer"


def test_leases_end_and_are_told_as_lost() -> None:
    hub = founded_hub()
    login(hub, ANA)
    login(hub, LUIS, now_us=1)
    heard(hub)
    hub.renew(LUIS, "luis", 0, 1_000)
    hub.tick(LEASE_US)
    assert heard(hub) == [("luis", "GONE", 2)]
    assert hub.renew(ANA, "ana", 0, LEASE_US)[0] == "NOT_HERE"
    hub.tick(LEASE_US + 1_000)
    assert hub.topics == {"one": {}, "two": {}}


def test_a_censor_follows_one_group_and_makes_no_notice() -> None:
    hub = founded_hub()
    assert hub.track(EVA, "eva", Encoding.JSON, "one", 0) == "OK"
    assert hub.track(EVA, "eva", Encoding.JSON, "two", 0) == "FOLLOWING"
    assert hub.track(EVA, "eva", Encoding.JSON, "three", 0) == "UNKNOWN_GROUP"
    hub.logout(EVA, "eva")
    assert hub.track(EVA, "eva", Encoding.JSON, "two", 0) == "OK"
    assert heard(hub) == []


def test_subscriptions_follow_the_log() -> None:
    hub = founded_hub()
    login(hub, ANA)
    login(hub, LUIS)
    heard(hub)
    first = founded(OWN)[0]
    last = batch_of([Left("ana", "one"), GroupDestroyed("two"), Joined("luis", "one")], first.last_seq + 1, first.hash)
    hub.follow([last])
    assert hub.topics == {"one": {LUIS: hub.people[LUIS]}}
    hub.follow([batch_of([UserDestroyed("luis")], last.last_seq + 1, last.hash)])
    assert hub.topics == {"one": {}}


def test_events_wait_for_a_screen_up_to_a_bound_and_are_counted_beyond() -> None:
    hub = founded_hub()
    login(hub, ANA)
    for number in range(UNREAD_MAX + 10):
        hub.publish(LUIS, Publish("one", number, "text"), NOW)
    numbers = [number for _, _, number in heard(hub)]
    assert numbers == [*range(1, UNREAD_MAX + 1)]
    assert hub.renew(ANA, "ana", UNREAD_MAX, 0) == ("OK", UNREAD_MAX + 11)
    hub.publish(LUIS, Publish("one", 0, "text"), NOW)
    assert [number for _, _, number in heard(hub)] == [UNREAD_MAX + 12]


def test_a_message_has_been_sent_when_its_last_screen_was_sent_to() -> None:
    hub = founded_hub()
    login(hub, ANA)
    login(hub, LUIS)
    heard(hub)
    sent: list[int] = []
    hub.on_sent = sent.append
    hub.publish(ANA, Publish("one", 1, "text"), NOW)
    hub.logout(LUIS, "luis")
    deliveries = hub.deliveries()
    assert [next(deliveries).session, next(deliveries).session] == ["ana", "luis"]
    assert sent == []
    assert [one.session for one in deliveries] == ["ana"], "a notice, which nobody asked for"
    assert sent == [NOW.boot_us]


def test_a_turn_sends_a_portion_and_keeps_the_order(monkeypatch: pytest.MonkeyPatch) -> None:
    hub = founded_hub()
    login(hub, ANA)
    login(hub, LUIS)
    heard(hub)
    for number in range(3):
        hub.publish(ANA, Publish("one", number, "text"), NOW)
    monkeypatch.setattr(subscriptions, "DELIVERIES_MAX", 4)
    turns = [heard(hub), heard(hub), heard(hub)]
    assert max(map(len, turns)) < 5
    assert [one for turn in turns for one in turn] == [
        *(("ana", "MESSAGE", number + 3) if who == "ana" else ("luis", "MESSAGE", number + 2)
          for number in range(3) for who in ("ana", "luis")),
    ]  # fmt: skip


def test_a_screen_that_comes_back_is_told_how_many_messages_it_missed() -> None:
    hub = founded_hub()
    publish(hub, 1, 2, 3)
    publish(hub, 4, group="two")
    login(hub, LUIS, shown={"one": 1, "two": 0})
    publish(hub, 5)
    groups, here, message = said(hub, "luis")
    missed = {"missed": 3, "numbers": {"one": [2, 3], "two": [4]}}
    assert groups == {"tipo": "GROUPS", "newest": {"one": 3, "two": 4}, **missed}
    assert (here["tipo"], message["number"]) == ("HERE", 5), "what is new comes after that"


def test_a_repeated_login_is_told_once() -> None:
    hub = founded_hub()
    for _ in range(2):
        login(hub, LUIS, shown={"one": 0})
    assert [one["tipo"] for one in said(hub, "luis")] == ["GROUPS", "HERE"]


def test_a_new_manager_knows_from_the_stores_what_a_screen_missed() -> None:
    hub = begun_hub()
    login(hub, LUIS, again=True, shown={"one": 2, "two": 5})
    hub.tick(HOLD_US - 1)
    assert said(hub, "luis") == []
    hub.tick(HOLD_US)
    missed = {"missed": 2, "numbers": {"one": [3, 4]}}
    assert said(hub, "luis") == [{"tipo": "GROUPS", "newest": {"one": 4, "two": 5}, **missed}]


def test_a_message_that_waits_for_a_new_manager_is_not_missed() -> None:
    hub = begun_hub()
    late = Publish("one", 4, "under way when the manager before died")
    login(hub, LUIS, again=True, shown={"one": 3, "two": 5})
    assert hub.holds(late)
    hub.tick(HOLD_US)
    assert not hub.holds(late)
    hub.publish(ANA, late, NOW)
    groups, message = said(hub, "luis")
    assert (groups["missed"], message["number"]) == (0, 4)


def test_a_new_manager_waits_for_two_stores() -> None:
    hub = founded_hub()
    hub.begin(0)
    hub.load(1, {})
    hub.tick(HOLD_US)
    assert hub.holds(Publish("one", 1, "text"))
    hub.load(2, {})
    hub.tick(HOLD_US)
    assert not hub.holds(Publish("one", 1, "text"))


def test_messages_for_which_there_was_no_room_are_counted() -> None:
    hub = founded_hub()
    login(hub, LUIS, shown={})
    publish(hub, *range(UNREAD_MAX + 10))
    assert len(heard(hub)) == UNREAD_MAX
    hub.renew(LUIS, "luis", 0, 0)
    assert heard(hub) == [], "there is still no room"
    hub.renew(LUIS, "luis", UNREAD_MAX, 0)
    assert said(hub, "luis") == [{"tipo": "MISSED", "count": 12}]


def test_screens_are_told_when_their_user_is_put_into_a_group_or_taken_out() -> None:
    hub = founded_hub()
    login(hub, ANA, shown={})
    login(hub, LUIS)
    heard(hub)
    first = founded(OWN)[0]
    last = batch_of([Left("ana", "one"), Left("luis", "one")], first.last_seq + 1, first.hash)
    hub.follow([last])
    assert heard(hub) == [("ana", "GROUPS", 4)], "a client that did not ask is not told"
    hub.follow([batch_of([Joined("ana", "one")], last.last_seq + 1, last.hash)])
    assert said(hub, "ana") == [{"tipo": "GROUPS", "newest": {"one": 0, "two": 0}}]


def test_in_large_groups_people_are_counted_for_screens_that_want_that() -> None:
    hub: SubscriptionHub[str] = SubscriptionHub()
    everyone = {f"user-{number}": ["all"] for number in range(NAMED_MAX)}
    hub.follow(founded({**everyone, "ana": ["all", "small"], "luis": ["all", "small"]}))
    login(hub, ANA, shown={}, counts=True)
    login(hub, EVA._replace(kind="user", name="user-1"))
    login(hub, LUIS)
    assert [one.get("user") for one in said(hub, "ana")] == [None, "ana", "luis"]
    assert hub.users_here("ana") == {"all": 3}
    assert hub.users_here("luis") is None


def test_a_screen_that_was_away_for_long_is_told_of_the_messages_that_are_still_counted() -> None:
    numbers = RecentNumbers()
    for number in range(1, KEPT_MAX + 3):
        numbers.add("one", number)
    assert len(numbers.after("one", 1)) == KEPT_MAX
    assert numbers.after("one", KEPT_MAX) == [KEPT_MAX + 1, KEPT_MAX + 2]
    assert numbers.after("two", 0) == []
