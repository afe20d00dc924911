"""Detecting injected faults in strace's output."""

import pytest

from tests.crash.injection import was_injected

INJECTED = {
    "in one line": "7 fdatasync(5</x/log/data.mdb>) = -1 EIO (Input/output error) (INJECTED)\n",
    "in two": (
        "7  fdatasync(5</x/log/data.mdb> <unfinished ...>\n"
        '8  pwrite64(6</x/log/other>, "", 1, 0) = 1\n'
        "7  <... fdatasync resumed>) = -1 EIO (Input/output error) (INJECTED)\n"
    ),
}
NOT_INJECTED = {
    "another file": '7 pwrite64(5</x/log/last-write>, "", 1, 0) = -1 EIO (Input/output error) (INJECTED)\n',
    "another call": "7 fdatasync(5</x/log/data.mdb>) = 0\n",
    "another thread's": (
        "7  fdatasync(5</x/log/data.mdb> <unfinished ...>\n"
        '8  pwrite64(6</x/log/other>, "", 1, 0) = -1 EIO (Input/output error) (INJECTED)\n'
        "7  <... fdatasync resumed>) = 0\n"
    ),
    "nothing": "",
}


@pytest.mark.parametrize("case", INJECTED)
def test_injected_failure_on_the_file_is_detected(case: str) -> None:
    assert was_injected(INJECTED[case], "data.mdb")


@pytest.mark.parametrize("case", NOT_INJECTED)
def test_injection_is_not_detected_if_the_trace_has_no_failure_on_the_file(case: str) -> None:
    assert not was_injected(NOT_INJECTED[case], "data.mdb")
