"""When the backup dies, the primary continues alone, reports a single copy, and later readmits the backup."""

from tests.process.running_cluster import RunningCluster
from tests.process.verdict import Journal
from tests.process.wire_client import Clients, ack, sol

CLUSTER = ("--faculties", 0, "--profile", "slow")


def test_primary_reports_one_copy_until_the_dead_backup_rejoins(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    primary, backup = healed.active(), healed.passive()
    client = clients.dealer(primary["requests"])
    first_request, second_request = sol(term, 7, 2), sol(term, 7, 2)
    client.ask(first_request)
    two_copy_result = journal.saw(first_request["faculty_id"], client.ask(ack(first_request)))
    assert two_copy_result["recibo"]["copias"] == 2
    healed.kill(backup["pid"])
    client.ask(second_request)  # waits until the primary is allowed to go on alone
    one_copy_result = journal.saw(second_request["faculty_id"], client.ask(ack(second_request)))
    assert (one_copy_result["status"], one_copy_result["recibo"]["copias"]) == ("ACCEPTED", 1)
    assert journal.saw(first_request["faculty_id"], client.ask(first_request))["recibo"]["copias"] == 1, (
        "the current number of copies"
    )
    assert healed.active()["in_sync"] == [primary["name"]]

    healed.start_process("server", backup["name"])
    healed.wait_in_sync()
    repeated_result = journal.saw(second_request["faculty_id"], client.ask(second_request))
    assert repeated_result["recibo"]["copias"] == 2
    assert healed.active()["name"] == primary["name"]
