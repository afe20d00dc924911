"""Every later release can read the files that `aulario erase` wrote in 0.6.0 and 0.7.0."""

import tarfile
from pathlib import Path

import pytest

from ops.config.directory import config_in_force
from ops.log.checkpoint_evidence import collect_checkpoint_evidence
from ops.log.reader import open_log_readonly
from ops.services.erasure.logs import LogStatus, confirms_checkpoints, inspect_log, read_erasure_checkpoints
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.domain.origin import Origin
from projections.rooms.history.store import RequestHistory
from tests.replay.kept_logs import event_digest
from tests.unit.ops.command import aulario

ARCHIVE = Path(__file__).with_name("erasure-format-1.tar.xz")
"""A cluster with two orders. `aulario erase 18` was killed after it had replaced the log of server a, but not of b."""

ANA_ORDER, EVA_ORDER = 18, 20

TWO_ORDERS_ARCHIVE = Path(__file__).with_name("erasure-two-orders.tar.xz")
"""A cluster with `min_copies = 2`, in which one `aulario erase` carried out the orders 12 and 14."""

EVENT_DIGEST = "2d37f3a09f2b3daac31ea18dcc705f584d67df7ddadca65bca4464fcf4c9ea5c"
TWO_ORDERS_EVENT_DIGEST = "3accc47756871609e62f2358e549fbdd858679b0c9ce90d97f194cce8e9c3a7a"


@pytest.fixture
def directory(request, tmp_path):
    with tarfile.open(getattr(request, "param", ARCHIVE)) as archive:
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)
        archive.extractall(tmp_path)
    return tmp_path / "cluster"


def read_history(data):
    with open_log_readonly(data) as log:
        return RequestHistory.of(log.batches())


def read_event_digest(data):
    with open_log_readonly(data) as log:
        return event_digest(log.batches())


@pytest.mark.parametrize(
    ("directory", "expected"),
    [(ARCHIVE, EVENT_DIGEST), (TWO_ORDERS_ARCHIVE, TWO_ORDERS_EVENT_DIGEST)],
    ids=["one order", "two orders"],
    indirect=["directory"],
)
def test_stored_logs_keep_their_event_digest_whether_erased_or_not(directory, expected):
    assert [read_event_digest(directory / f"server-{name}") for name in "ab"] == [expected, expected]


def test_stored_record_marks_the_rewritten_log_and_signs_it(directory):
    erased, original = directory / "server-a", directory / "server-b"
    status = inspect_log(erased, ANA_ORDER)
    assert status.orders[ANA_ORDER].is_done and status.was_erased_here
    assert not inspect_log(erased, EVA_ORDER).was_erased_here
    assert inspect_log(original, ANA_ORDER) == LogStatus(
        {ANA_ORDER: ErasureOrdered("ana@example.edu", ("Ana Gil",))}, False
    )

    [signed] = read_erasure_checkpoints(erased)
    assert (signed.checkpoint.node, signed.checkpoint.seq) == ("a", EVA_ORDER)
    assert collect_checkpoint_evidence(erased, config_in_force(directory)).is_signed_by_known_key(signed)
    assert confirms_checkpoints(erased, [signed]) and not confirms_checkpoints(original, [signed])


def test_stored_pseudonym_keeps_its_class_and_is_blocked(directory):
    history = read_history(directory / "server-a")
    [booking] = history.bookings_of_instructor("erased-18@erased.invalid")
    assert booking.requirements.details == (("instructor", "*"),)
    assert history.directory.person("erased-18@erased.invalid").is_blocked
    assert history.directory.list_pending_erasures() == [EVA_ORDER]


def test_stored_origin_has_the_digest_of_assignments_that_an_import_computes(directory):
    [booking] = read_history(directory / "server-a").bookings_of_instructor("practice@example.edu")
    requirements = booking.requirements
    assert len(requirements.assignments) == 2
    assert Origin.from_stored(requirements.origin).accounts == Origin.of(requirements).accounts


@pytest.mark.parametrize("directory", [TWO_ORDERS_ARCHIVE], ids=["two orders"], indirect=True)
def test_stored_records_of_one_pass_mark_every_order_and_have_one_signature(directory):
    data, config = directory / "server-a", config_in_force(directory)
    assert [inspect_log(data, seq).was_erased_here for seq in (12, 14)] == [True, True]
    [signed] = read_erasure_checkpoints(data)
    assert collect_checkpoint_evidence(data, config).is_signed_by_known_key(signed)
    assert confirms_checkpoints(data, [signed])
    assert config.min_copies == 2


@pytest.mark.slow
def test_interrupted_erasure_is_finished_and_followed_by_the_next(directory):
    """The first command has only the checkpoints in `erasing/`, and the second only those in the logs."""
    for order_seq in (ANA_ORDER, EVA_ORDER):
        result = aulario("erase", order_seq, "--dir", directory)
        assert result.returncode == 0, result.stderr
    assert not list(directory.glob("server-*/erasing"))
    contents = b"".join(path.read_bytes() for path in directory.rglob("*") if path.is_file())
    assert not any(text in contents for text in (b"ana@example.edu", b"Ana Gil", b"eva@example.edu"))
    assert EVENT_DIGEST in aulario("replay", "--digest", "--dir", directory).stdout
    assert "logs equal" in aulario("audit", "check", "--dir", directory).stdout
