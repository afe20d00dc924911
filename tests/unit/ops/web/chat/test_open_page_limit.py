"""The limit on open chat pages."""

import pytest

from nodes.keys.principals import Principal
from ops.web.chat import open_page_limit
from ops.web.chat.open_page_limit import PAGES_MAX, OpenPageLimiter

ANA, EVA, LUIS = (Principal("user", name) for name in ("ana", "eva", "luis"))


def test_open_page_limit_refuses_new_users_but_not_connected_or_reloading_users(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert PAGES_MAX == 1_000
    monkeypatch.setattr(open_page_limit, "PAGES_MAX", 2)
    pages = OpenPageLimiter()
    assert pages.open(ANA)
    assert pages.open(LUIS)
    assert not pages.open(EVA)
    assert pages.open(LUIS), "a second window"
    pages.close(LUIS)
    pages.close(ANA)
    assert pages.open(EVA)
    assert pages.open(ANA), "a reload keeps its slot"
    pages.close(ANA)
    monkeypatch.setattr(open_page_limit, "KEPT_S", 0.0)
    assert not pages.open(ANA)
