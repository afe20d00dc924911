"""The lines that `aulario up` prints for the statuses of its servers."""

from ops.launch.event_lines import ALERT_LINES_MAX, ALERT_WINDOW_S, REJOIN_WITHIN_S, EventReporter


class Console:
    """A reporter for a cluster that is ready in epoch 3 at seq 20, with server a as primary."""

    def __init__(self, servers="ab", in_sync=None, reserve=None, **extra):
        self.epochs = [epoch(2, "failover", "a", "a"), epoch(3, "grow", "a", servers)]
        self.alerts = [alert(20)]
        self.now_s = 0.0
        initial = [
            {"name": name, "active": name == "a", "epoch": 3, "commit": 20, "in_sync": list(in_sync or servers)}
            for name in servers
        ]
        initial = [server | {"is_reserve": server["name"] == reserve} for server in initial]
        self.reporter = EventReporter({"servers": initial, **extra})

    def status(self, name, **fields):
        newest = self.epochs[-1]
        return {
            "name": name,
            "active": name == newest["primary"],
            "ready": True,
            "epoch": newest["epoch"],
            "waits_for": None,
            "recent_epochs": self.epochs,
            "recent_alerts": self.alerts,
            **fields,
        }

    def poll(self, servers, seconds=0.5, **fields):
        """Let the named servers respond twice a second, and return the lines printed meanwhile."""
        lines = []
        for _ in range(round(seconds * 2)):
            self.now_s += 0.5
            lines += self.reporter.update([self.status(name, **fields) for name in servers], self.now_s)
        assert all(len(f"00:00:00 chat: {line.text}") <= 100 for line in lines)
        return [line.text for line in lines]


def epoch(number, cause, primary, in_sync, silence_ms=0, promote_ms=0):
    return {
        "epoch": number,
        "ts_us": number,
        "cause": cause,
        "primary": primary,
        "in_sync": list(in_sync),
        "silence_ms": silence_ms,
        "promote_ms": promote_ms,
    }


def alert(seq, code="NOT_ENOUGH_ROOMS", term="2026-2"):
    return {"seq": seq, "ts_us": seq, "code": code, "term": term}


def test_events_from_before_the_start_are_not_printed():
    assert Console().poll("ab", seconds=60) == []


def test_console_reports_failover_and_lost_redundancy_until_the_server_rejoins():
    console = Console()
    console.epochs.append(epoch(4, "failover", "b", "b", silence_ms=510, promote_ms=20))
    assert console.poll("b") == [
        "failover: server b is primary, 0.53 s after the last contact with a (epoch 4)",
        "second copy lost: only server b stores new events",
    ]
    console.epochs.append(epoch(5, "grow", "b", "ab"))
    assert console.poll("ab", seconds=10) == ["second copy is back: servers a and b store new events"]


def test_switchover_is_one_line_if_the_old_primary_rejoins():
    console = Console()
    console.epochs.append(epoch(4, "switchover", "b", "b", silence_ms=30, promote_ms=10))
    assert console.poll("ab") == ["switchover: server b is primary, 0.04 s after the last contact with a (epoch 4)"]
    console.epochs.append(epoch(5, "grow", "b", "ab"))
    assert console.poll("ab", seconds=10) == []


def test_console_reports_lost_redundancy_if_the_old_primary_does_not_rejoin():
    console = Console()
    console.epochs.append(epoch(4, "switchover", "b", "b"))
    assert console.poll("b", seconds=REJOIN_WITHIN_S + 1)[1:] == ["second copy lost: only server b stores new events"]


def test_console_reports_each_lost_and_restored_replica_of_three_servers():
    console = Console("abc")
    console.epochs += [epoch(4, "failover", "b", "b"), epoch(5, "grow", "b", "bc")]
    assert console.poll("bc")[1:] == ["copy on server a lost: servers b and c store new events"]
    console.epochs += [epoch(6, "shrink", "b", "b"), epoch(7, "grow", "b", "ab"), epoch(8, "grow", "b", "abc")]
    assert console.poll("abc") == [
        "second copy lost: only server b stores new events",
        "second copy is back: servers a and b store new events",
        "copy on server c is back: servers a, b and c store new events",
    ]


def test_console_reports_lost_redundancy_when_starting_without_the_backup():
    assert Console(in_sync="a").poll("a", seconds=10) == ["second copy lost: only server a stores new events"]


def test_console_reports_a_long_outage_once_and_its_duration_on_recovery():
    console = Console()
    assert console.poll("", seconds=5) == []
    assert console.poll("", seconds=15) == ["no primary for 5 s; `aulario status` shows which servers are down"]
    console.epochs.append(epoch(4, "start", "a", "a"))
    assert console.poll("a") == ["restart: server a is primary, after about 20 s without a primary (epoch 4)"]


def test_failover_by_a_restarted_backup_does_not_understate_the_outage():
    console = Console()
    console.poll("", seconds=4)
    console.epochs.append(epoch(4, "failover", "b", "b", silence_ms=500))
    assert console.poll("b")[0] == "failover: server b is primary, after about 4 s without a primary (epoch 4)"


def test_outage_gives_the_reason_that_a_server_reports():
    lines = Console().poll("b", seconds=10, waits_for="the witness does not answer")
    assert lines == ["no primary for 5 s; server b: the witness does not answer"]


def test_primary_that_cannot_commit_is_reported_until_it_recovers():
    console = Console()
    assert console.poll("a", seconds=10, waits_for="NATS is down") == ["no commits for 5 s; server a: NATS is down"]
    assert console.poll("a") == ["server a answers requests again, after about 10 s"]


def test_primary_of_an_old_epoch_does_not_end_an_outage():
    [line] = Console().poll("a", seconds=10, epoch=2)
    assert line.startswith("no primary")


def test_with_nats_a_server_that_cannot_take_over_is_reported():
    console = Console(engine={})
    assert console.poll("a", seconds=10) == [
        "server b is down or not in sync with the log in NATS, and cannot take over"
    ]
    assert console.poll("ab", seconds=10) == ["server b is back and in sync with the log in NATS"]


def test_primary_that_cannot_reach_nats_is_reported_only_as_an_outage():
    lines = Console("a", engine={}).poll("a", seconds=10, ready=False, waits_for="NATS is down")
    assert lines == ["no commits for 5 s; server a: NATS is down"]


def test_alert_is_printed_once_without_control_characters():
    console = Console()
    console.alerts += [alert(21, "LABS_EXHAUSTED", "{x}\x1b[2J"), alert(22, "OVERLOAD", None)]
    assert console.poll("ab", seconds=5) == [
        "alert: no labs are left in term {x}\N{REPLACEMENT CHARACTER}[2J (seq 21)",
        "alert: the primary is overloaded and refuses requests (seq 22)",
    ]


def test_burst_of_alerts_is_cut_short_and_later_alerts_are_printed_again():
    console = Console()
    console.alerts += [alert(seq) for seq in range(21, 1_000)]
    *alerts, notice = console.poll("ab", seconds=ALERT_WINDOW_S)
    assert len(alerts) == ALERT_LINES_MAX
    assert notice == "alert: further alerts are only recorded in the log for the next 30 s"
    console.alerts.append(alert(1_000))
    assert console.poll("ab") == ["alert: not enough rooms for a request in term 2026-2 (seq 1000)"]


def test_new_primary_that_lacks_copies_is_not_reported_as_missing():
    lines = Console().poll("b", seconds=10, lacks_copies=True, waits_for="min_copies is 2")
    assert lines == ["no commits for 5 s; server b: min_copies is 2"]


def test_resting_reserve_is_no_lost_copy():
    console = Console("abc", in_sync="ab", reserve="c")
    assert console.poll("abc", seconds=2 * REJOIN_WITHIN_S) == []
    console.epochs.append(epoch(4, "grow", "a", "ac"))
    assert console.poll("ac", seconds=2 * REJOIN_WITHIN_S) == [
        "the reserve replaces server b: servers a and c store new events"
    ]
    console.epochs += [epoch(5, "grow", "a", "abc"), epoch(6, "shrink", "a", "ab")]
    assert console.poll("abc") == [
        "copy on server b is back: servers a, b and c store new events",
        "the reserve is no longer in sync: servers a and b store new events",
    ]
