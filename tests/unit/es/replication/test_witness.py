"""Which requests may change the witness's record of the primary and in-sync nodes, and why others are refused."""

import pytest

from es.replication.effects import Halt
from es.replication.messages import (
    Ack,
    CompareAndSwap,
    Granted,
    Heartbeat,
    Leaving,
    Member,
    Message,
    Prevote,
    Register,
    Registered,
)
from es.replication.rebuild import rebuild_register
from es.replication.timing import Timing
from es.replication.witness import RECENT_SAVE_US, SaveRegister, SendReply, Witness, WitnessEffect

TIMING = Timing()
NAMES = ("a", "b")
A, B, UNKNOWN_MEMBER = Member("a", "a1"), Member("b", "b1"), Member("c", "c1")
REGISTER = Register("c", 7, A, (A, B), 4, "a-life")
OLDER = Register("c", 6, B, (B,), 4, "b-life")
LATER_US = 10 * TIMING.grace_us


def running_witness(silent_us: int = TIMING.grace_us) -> Witness:
    """Return a witness that started long ago and last heard from the primary `silent_us` before LATER_US."""
    witness = Witness(REGISTER, TIMING, 0, NAMES)
    witness.step(Heartbeat("c", 7, A), LATER_US - silent_us)
    return witness


def prevote(epoch: int = 7, member: Member = B) -> Prevote:
    return Prevote("c", epoch, member)


def swap(
    epoch: int = 7,
    member: Member = B,
    primary: Member = B,
    in_sync: tuple[Member, ...] = (B,),
    said_us: int = LATER_US,
) -> CompareAndSwap:
    return CompareAndSwap("c", epoch, member, primary, in_sync, "b-life", said_us)


def granted(effects: list[WitnessEffect]) -> list[Granted]:
    return [
        effect.message for effect in effects if isinstance(effect, SendReply) and isinstance(effect.message, Granted)
    ]


def test_in_sync_backup_gets_a_prevote_when_the_primary_is_silent() -> None:
    effects = running_witness().step(prevote(), LATER_US)
    assert granted(effects) == [Granted("c", 7, B)]
    assert effects[-1] == SendReply("b", Registered(REGISTER, LATER_US))


@pytest.mark.parametrize(
    ("silent_us", "message", "reason"),
    [
        (TIMING.grace_us, prevote(epoch=6), "prevote for another epoch"),
        (TIMING.grace_us, prevote(member=UNKNOWN_MEMBER), "prevote of a node not in sync"),
        (TIMING.grace_us, prevote(member=Member("b", "b2")), "prevote of a node not in sync"),
        (TIMING.grace_us, prevote(member=A), "prevote of the primary"),
        (TIMING.grace_us - 1, prevote(), "prevote while the primary lives"),
        (TIMING.grace_us, swap(epoch=6), "swap of another epoch"),
        (
            TIMING.grace_us,
            swap(member=UNKNOWN_MEMBER, primary=UNKNOWN_MEMBER, in_sync=(UNKNOWN_MEMBER,)),
            "swap of a node not in sync",
        ),
        (TIMING.grace_us, swap(in_sync=(A,)), "swap without its primary in sync"),
        (TIMING.grace_us, swap(primary=A, in_sync=(A, B)), "swap for another primary"),
        (0, swap(member=A, primary=B, in_sync=(A, B)), "swap for another primary"),
        (0, swap(member=A, primary=Member("a", "a2"), in_sync=(A, Member("a", "a2"))), "swap for another primary"),
        (0, swap(member=A, primary=A, in_sync=(A, UNKNOWN_MEMBER)), "swap that counts in a stranger"),
        (0, swap(member=A, primary=A, in_sync=(A,), said_us=LATER_US - TIMING.grace_us), "swap that waited"),
        (0, swap(member=A, primary=A, in_sync=(A,), said_us=LATER_US + 1), "swap that waited"),
        (TIMING.grace_us - 1, swap(), "swap while the primary lives"),
        (TIMING.grace_us, Heartbeat("another", 7, A), "another cluster"),
        (TIMING.grace_us, Ack("c", 7, B, 1, bytes(32)), "not for a witness"),
    ],
)
def test_invalid_request_is_ignored_with_a_reason_and_changes_nothing(
    silent_us: int, message: Message, reason: str
) -> None:
    witness = running_witness(silent_us)
    effects = witness.step(message, LATER_US)
    assert witness.ignored == {reason: 1}
    assert witness.register == REGISTER
    assert granted(effects) == []
    assert not any(isinstance(effect, SaveRegister) for effect in effects)


@pytest.mark.parametrize(
    "message", [Heartbeat("c", 8, A), prevote(epoch=8), swap(epoch=8), Heartbeat("c", 8, UNKNOWN_MEMBER)]
)
def test_r17_witness_halts_when_a_node_knows_a_later_epoch(message: Message) -> None:
    """The witness stores an epoch before any node learns it, so its register must come from an old copy."""
    witness = running_witness()
    [halt] = witness.step(message, LATER_US)
    assert isinstance(halt, Halt)
    assert (halt.code, witness.register) == ("ROLLED_BACK", REGISTER)
    assert "knows epoch 8" in halt.sentence and "of epoch 7" in halt.sentence


def test_r17_later_epoch_of_another_cluster_is_ignored() -> None:
    witness = running_witness()
    assert witness.step(Heartbeat("another", 8, A), LATER_US) == []


@pytest.mark.parametrize("message", [prevote(), Leaving("c", 7, A)], ids=["prevote", "handover"])
def test_r5_a_write_precedes_every_invitation_unless_one_has_just_succeeded(message: Message) -> None:
    witness = running_witness()
    assert witness.step(message, LATER_US)[0] == SaveRegister(REGISTER)
    witness.on_save_failed()
    assert witness.step(message, LATER_US)[0] == SaveRegister(REGISTER)
    witness.on_saved(LATER_US)
    assert SaveRegister(REGISTER) not in witness.step(message, LATER_US + RECENT_SAVE_US - 1)
    assert witness.step(message, LATER_US + RECENT_SAVE_US)[0] == SaveRegister(REGISTER)


def test_swap_that_could_not_be_stored_is_never_announced() -> None:
    witness = running_witness()
    witness.step(swap(), LATER_US)
    witness.on_save_failed()
    assert witness.step(Heartbeat("c", 7, B), LATER_US) == [SendReply("b", Registered(REGISTER, LATER_US))]
    assert witness.changes == 0


def test_witness_without_a_register_grants_nothing() -> None:
    witness = Witness(None, TIMING, 0, NAMES)
    for message in (Heartbeat("c", 7, A), prevote(), swap()):
        assert witness.step(message, LATER_US) == []
    assert witness.ignored == {"empty witness": 3}


def test_witness_grants_no_prevote_during_its_startup_grace_period() -> None:
    witness = Witness(REGISTER, TIMING, LATER_US, NAMES)
    assert granted(witness.step(prevote(), LATER_US + TIMING.grace_us - 1)) == []
    assert granted(witness.step(prevote(), LATER_US + TIMING.grace_us)) == [Granted("c", 7, B)]


def test_message_from_before_the_witness_started_does_not_shorten_grace() -> None:
    witness = Witness(REGISTER, TIMING, LATER_US, NAMES)
    witness.heard_us[A] = 0
    witness.step(prevote(), LATER_US + 1)
    assert witness.ignored == {"prevote while the primary lives": 1}


def test_witness_refuses_a_takeover_swap_during_its_startup_grace() -> None:
    witness = Witness(REGISTER, TIMING, LATER_US, NAMES)
    witness.step(swap(), LATER_US)
    assert witness.ignored == {"swap while the primary lives": 1}


def test_swap_younger_than_the_grace_period_is_accepted() -> None:
    witness = running_witness()
    witness.step(swap(said_us=LATER_US - TIMING.grace_us + 1), LATER_US)
    assert witness.register == Register("c", 8, B, (B,), 4, "b-life")


def test_witness_persists_a_register_swap_with_its_author_before_replying() -> None:
    witness = running_witness()
    save, reply = witness.step(swap(), LATER_US)
    new_register = Register("c", 8, B, (B,), 4, "b-life")
    assert save == SaveRegister(new_register)
    assert reply == SendReply("b", Registered(new_register, LATER_US), needs_clock=True)
    assert witness.register == new_register


def test_first_of_two_register_swaps_for_the_same_epoch_wins() -> None:
    witness = running_witness()
    witness.step(swap(), LATER_US)
    effects = witness.step(swap(member=A, primary=A, in_sync=(A,)), LATER_US)
    assert effects == [SendReply("a", Registered(Register("c", 8, B, (B,), 4, "b-life"), LATER_US))]
    assert witness.changes == 1


def test_unknown_members_are_not_tracked() -> None:
    witness = running_witness()
    for number in range(1_000):
        witness.step(Heartbeat("c", 7, Member(f"n{number}", "1")), LATER_US)
    assert set(witness.heard_us) == {A}


def test_refused_swap_from_the_primary_still_counts_as_a_sign_of_life() -> None:
    witness = running_witness(silent_us=5 * TIMING.grace_us)
    witness.step(swap(member=A, primary=B, in_sync=(B,)), LATER_US)
    assert granted(witness.step(prevote(), LATER_US)) == []
    assert witness.ignored == {"swap for another primary": 1, "prevote while the primary lives": 1}


@pytest.mark.parametrize("registers", [(REGISTER, OLDER), (OLDER, REGISTER), (REGISTER, REGISTER)])
def test_r10_new_witness_is_seeded_from_the_latest_register(registers: tuple[Register, Register]) -> None:
    """The rebuilt register has a new epoch that no node started, so the primary must claim its role again (rule R6)."""
    assert rebuild_register(registers) == Register("c", 8, A, (A, B), 5, "")


def test_r10_conflicting_registers_of_one_epoch_cannot_seed_a_witness() -> None:
    with pytest.raises(ValueError, match=r"two different membership records \(registers\) for epoch 7"):
        rebuild_register((REGISTER, REGISTER._replace(primary=B, in_sync=(B,)), OLDER))
