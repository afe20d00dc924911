"""Behavior that is wrong, and too frequent to leave to chance. `saved/unfixed` has a history for each."""

from __future__ import annotations

from tests.laws.exceptions.table import known_fault


@known_fault("effect", "naming only a class's future instructor again does not bring the handover forward")
def _(case):
    if case.kind != "hand_over" or case.change.differences:
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(case.booking_before(each).requirements.accounts == (case.step["person"],) for each in own)
