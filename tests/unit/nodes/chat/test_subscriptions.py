"""The subscription hub: who is subscribed, which events each session receives, and how it detects missed ones."""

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
from tests.unit.nodes.chat.group_log import batch_of, log_with_users

ANA, LUIS, EVA = Principal("user", "ana"), Principal("user", "luis"), Principal("censor", "eva")
USER_GROUPS = {"ana": ["one", "two"], "luis": ["one", "two"]}
NOW = ClockReading(boot_us=7, wall_us=1_766_000_000_000_000)


def hub_with_users() -> SubscriptionHub[str]:
    """Return a long-running hub with the users in USER_GROUPS."""
    hub: SubscriptionHub[str] = SubscriptionHub()
    hub.apply_batches(log_with_users(USER_GROUPS))
    return hub


def test_hub_can_start_from_an_existing_state() -> None:
    state = Fold([GroupRegistry()])
    for batch in log_with_users(USER_GROUPS):
        state.apply(batch)
    hub: SubscriptionHub[str] = SubscriptionHub(state)
    hub.apply_batches([batch_of([GroupCreated("three")], first_seq=state.seq + 1)])
    assert hub.topics.keys() == {"one", "two", "three"}


def login(
    hub: SubscriptionHub[str],
    principal: Principal,
    *,
    session: str | None = None,
    now_us: int = 0,
    again: bool = False,
    shown: Mapping[str, int] | None = None,
    counts: bool = False,
) -> None:
    code = hub.login(
        principal, session or principal.name, Encoding.JSON, now_us, again=again, shown=shown, counts=counts
    )
    assert code == "OK"


def deliveries(hub: SubscriptionHub[str]) -> list[tuple[str, str, int]]:
    """Drain the hub, and return the session, type and number of each event."""
    return [
        (delivery.session, parse(delivery.payload).items[0]["tipo"], delivery.number) for delivery in hub.deliveries()
    ]


def events_for(hub: SubscriptionHub[str], session: str) -> list[Mapping[str, Any]]:
    """Drain the hub, and return the events for one session."""
    return [parse(delivery.payload).items[0] for delivery in hub.deliveries() if delivery.session == session]


def publish(hub: SubscriptionHub[str], *numbers: int, group: str = "one") -> None:
    for number in numbers:
        hub.publish(ANA, Publish(group, number, "text"), NOW)


def newly_started_hub() -> SubscriptionHub[str]:
    """Return a hub that became active at time 0 and has loaded the recent message numbers of two stores."""
    hub = hub_with_users()
    hub.start_as_primary(0)
    hub.record_stored_numbers(1, {"one": [3, 2, 1]})
    hub.record_stored_numbers(2, {"one": [4, 2, 1], "two": [5]})
    return hub


def test_login_is_announced_once_to_users_who_share_several_groups() -> None:
    hub = hub_with_users()
    login(hub, LUIS)
    assert deliveries(hub) == [("luis", "HERE", 1)]
    login(hub, ANA)
    assert sorted(deliveries(hub)) == [("ana", "HERE", 1), ("luis", "HERE", 2)]


def test_publish_counts_user_sessions_but_not_censors() -> None:
    hub = hub_with_users()
    for session in ("phone", "computer"):
        login(hub, LUIS, session=session)
    assert hub.subscribe_moderator(EVA, "eva", Encoding.JSON, "one", 0) == "OK"
    assert hub.publish(ANA, Publish("one", 1, "text"), NOW) == 2


def test_user_with_several_sessions_goes_offline_with_the_last_one() -> None:
    hub = hub_with_users()
    login(hub, LUIS)
    login(hub, ANA, session="phone")
    deliveries(hub)
    login(hub, ANA, session="computer")
    assert deliveries(hub) == [], "a second session must not be announced"
    publish(hub, 1)
    assert sorted(session for session, _, _ in deliveries(hub)) == ["computer", "luis", "phone"]
    hub.logout(ANA, "phone")
    assert deliveries(hub) == []
    assert hub.renew(ANA, "phone", 0, 0)[0] == "NOT_HERE"
    assert hub.renew(ANA, "computer", 0, 0)[0] == "OK"
    hub.logout(ANA, "computer")
    assert deliveries(hub) == [("luis", "GONE", 4)]


def test_reconnecting_to_a_new_manager_is_announced_only_after_the_settling_time() -> None:
    hub = hub_with_users()
    hub.start_as_primary(0)
    login(hub, LUIS, again=True, now_us=1)
    login(hub, ANA, again=True, now_us=SETTLING_US)
    assert [kind for _, kind, _ in deliveries(hub)] == ["HERE", "HERE"], "only the later login is announced"


def test_expired_lease_logs_the_user_out_and_notifies_others() -> None:
    hub = hub_with_users()
    login(hub, ANA)
    login(hub, LUIS, now_us=1)
    deliveries(hub)
    hub.renew(LUIS, "luis", 0, 1_000)
    hub.tick(LEASE_US)
    assert deliveries(hub) == [("luis", "GONE", 2)]
    assert hub.renew(ANA, "ana", 0, LEASE_US)[0] == "NOT_HERE"
    hub.tick(LEASE_US + 1_000)
    assert hub.topics == {"one": {}, "two": {}}


def test_censor_follows_one_group_at_a_time_without_being_announced() -> None:
    hub = hub_with_users()
    assert hub.subscribe_moderator(EVA, "eva", Encoding.JSON, "one", 0) == "OK"
    assert hub.subscribe_moderator(EVA, "eva", Encoding.JSON, "two", 0) == "FOLLOWING"
    assert hub.subscribe_moderator(EVA, "eva", Encoding.JSON, "three", 0) == "UNKNOWN_GROUP"
    hub.logout(EVA, "eva")
    assert hub.subscribe_moderator(EVA, "eva", Encoding.JSON, "two", 0) == "OK"
    assert deliveries(hub) == []


def test_subscriptions_follow_membership_changes_in_the_log() -> None:
    hub = hub_with_users()
    login(hub, ANA)
    login(hub, LUIS)
    deliveries(hub)
    first_batch = log_with_users(USER_GROUPS)[0]
    second_batch = batch_of(
        [Left("ana", "one"), GroupDestroyed("two"), Joined("luis", "one")], first_batch.last_seq + 1, first_batch.hash
    )
    hub.apply_batches([second_batch])
    assert hub.topics == {"one": {LUIS: hub.people[LUIS]}}
    hub.apply_batches([batch_of([UserDestroyed("luis")], second_batch.last_seq + 1, second_batch.hash)])
    assert hub.topics == {"one": {}}


def test_events_beyond_the_unread_limit_are_dropped_but_numbered() -> None:
    hub = hub_with_users()
    login(hub, ANA)
    for number in range(UNREAD_MAX + 10):
        hub.publish(LUIS, Publish("one", number, "text"), NOW)
    numbers = [number for _, _, number in deliveries(hub)]
    assert numbers == [*range(1, UNREAD_MAX + 1)]
    assert hub.renew(ANA, "ana", UNREAD_MAX, 0) == ("OK", UNREAD_MAX + 11)
    hub.publish(LUIS, Publish("one", 0, "text"), NOW)
    assert [number for _, _, number in deliveries(hub)] == [UNREAD_MAX + 12]


def test_on_sent_is_called_after_the_last_recipient_is_served() -> None:
    hub = hub_with_users()
    login(hub, ANA)
    login(hub, LUIS)
    deliveries(hub)
    sent_times: list[int] = []
    hub.on_sent = sent_times.append
    hub.publish(ANA, Publish("one", 1, "text"), NOW)
    hub.logout(LUIS, "luis")
    pending = hub.deliveries()
    assert [next(pending).session, next(pending).session] == ["ana", "luis"]
    assert sent_times == []
    assert [delivery.session for delivery in pending] == ["ana"], "only the logout notice remains"
    assert sent_times == [NOW.boot_us]


def test_deliveries_per_turn_are_limited_and_stay_in_order(monkeypatch: pytest.MonkeyPatch) -> None:
    hub = hub_with_users()
    login(hub, ANA)
    login(hub, LUIS)
    deliveries(hub)
    for number in range(3):
        hub.publish(ANA, Publish("one", number, "text"), NOW)
    monkeypatch.setattr(subscriptions, "DELIVERIES_MAX", 4)
    turns = [deliveries(hub), deliveries(hub), deliveries(hub)]
    assert max(map(len, turns)) < 5
    assert [delivery for turn in turns for delivery in turn] == [
        *(
            ("ana", "MESSAGE", number + 3) if user == "ana" else ("luis", "MESSAGE", number + 2)
            for number in range(3)
            for user in ("ana", "luis")
        ),
    ]


def test_returning_session_receives_the_numbers_of_missed_messages() -> None:
    hub = hub_with_users()
    publish(hub, 1, 2, 3)
    publish(hub, 4, group="two")
    login(hub, LUIS, shown={"one": 1, "two": 0})
    publish(hub, 5)
    groups, presence_event, message = events_for(hub, "luis")
    missed = {"missed": 3, "numbers": {"one": [2, 3], "two": [4]}}
    assert groups == {"tipo": "GROUPS", "newest": {"one": 3, "two": 4}, **missed}
    assert (presence_event["tipo"], message["number"]) == ("HERE", 5), "new events follow the summary"


def test_repeated_login_sends_its_events_only_once() -> None:
    hub = hub_with_users()
    for _ in range(2):
        login(hub, LUIS, shown={"one": 0})
    assert [event["tipo"] for event in events_for(hub, "luis")] == ["GROUPS", "HERE"]


def test_new_manager_computes_missed_messages_from_the_stores() -> None:
    hub = newly_started_hub()
    login(hub, LUIS, again=True, shown={"one": 2, "two": 5})
    hub.tick(HOLD_US - 1)
    assert events_for(hub, "luis") == []
    hub.tick(HOLD_US)
    missed = {"missed": 2, "numbers": {"one": [3, 4]}}
    assert events_for(hub, "luis") == [{"tipo": "GROUPS", "newest": {"one": 4, "two": 5}, **missed}]


def test_message_held_by_a_new_manager_is_not_reported_as_missed() -> None:
    hub = newly_started_hub()
    late_message = Publish("one", 4, "in flight when the previous manager died")
    login(hub, LUIS, again=True, shown={"one": 3, "two": 5})
    assert hub.should_delay(late_message)
    hub.tick(HOLD_US)
    assert not hub.should_delay(late_message)
    hub.publish(ANA, late_message, NOW)
    groups, message = events_for(hub, "luis")
    assert (groups["missed"], message["number"]) == (0, 4)


def test_new_manager_holds_messages_until_two_stores_have_reported() -> None:
    hub = hub_with_users()
    hub.start_as_primary(0)
    hub.record_stored_numbers(1, {})
    hub.tick(HOLD_US)
    assert hub.should_delay(Publish("one", 1, "text"))
    hub.record_stored_numbers(2, {})
    hub.tick(HOLD_US)
    assert not hub.should_delay(Publish("one", 1, "text"))


def test_dropped_messages_are_reported_in_a_missed_event() -> None:
    hub = hub_with_users()
    login(hub, LUIS, shown={})
    publish(hub, *range(UNREAD_MAX + 10))
    assert len(deliveries(hub)) == UNREAD_MAX
    hub.renew(LUIS, "luis", 0, 0)
    assert deliveries(hub) == [], "the queue is still full"
    hub.renew(LUIS, "luis", UNREAD_MAX, 0)
    assert events_for(hub, "luis") == [{"tipo": "MISSED", "count": 12}]


def test_sessions_are_notified_when_their_user_joins_or_leaves_a_group() -> None:
    hub = hub_with_users()
    login(hub, ANA, shown={})
    login(hub, LUIS)
    deliveries(hub)
    first_batch = log_with_users(USER_GROUPS)[0]
    second_batch = batch_of([Left("ana", "one"), Left("luis", "one")], first_batch.last_seq + 1, first_batch.hash)
    hub.apply_batches([second_batch])
    assert deliveries(hub) == [("ana", "GROUPS", 4)], "only sessions that opted in are notified"
    hub.apply_batches([batch_of([Joined("ana", "one")], second_batch.last_seq + 1, second_batch.hash)])
    assert events_for(hub, "ana") == [{"tipo": "GROUPS", "newest": {"one": 0, "two": 0}}]


def test_large_groups_report_user_counts_to_sessions_that_opt_in() -> None:
    hub: SubscriptionHub[str] = SubscriptionHub()
    everyone = {f"user-{number}": ["all"] for number in range(NAMED_MAX)}
    hub.apply_batches(log_with_users({**everyone, "ana": ["all", "small"], "luis": ["all", "small"]}))
    login(hub, ANA, shown={}, counts=True)
    login(hub, EVA._replace(kind="user", name="user-1"))
    login(hub, LUIS)
    assert [event.get("user") for event in events_for(hub, "ana")] == [None, "ana", "luis"]
    assert hub.online_counts("ana") == {"all": 3}
    assert hub.online_counts("luis") is None


def test_only_the_newest_message_numbers_are_kept_per_group() -> None:
    numbers = RecentNumbers()
    for number in range(1, KEPT_MAX + 3):
        numbers.add("one", number)
    assert len(numbers.numbers_after("one", 1)) == KEPT_MAX
    assert numbers.numbers_after("one", KEPT_MAX) == [KEPT_MAX + 1, KEPT_MAX + 2]
    assert numbers.numbers_after("two", 0) == []
