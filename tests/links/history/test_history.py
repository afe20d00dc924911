import pytest

from tests.links.history.run import run_history


@pytest.mark.timing
@pytest.mark.timeout(900)
def test_every_answer_is_current_or_warns_and_no_change_removes_too_much(tmp_path):
    assert run_history(tmp_path, seconds=60, seed=1).failures == ()
