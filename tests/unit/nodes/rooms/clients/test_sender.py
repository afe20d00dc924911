"""A sender knows which keys its machine has."""

from nodes.config.cluster import single_host_config
from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.key_provisioning import ensure_keys


def test_sender_has_a_key_only_for_the_faculties_of_its_machine(tmp_path):
    config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
    ensure_keys(config)
    sender = Sender(config)
    assert [sender.has_key_for_faculty(faculty_id) for faculty_id in (1, 2)] == [True, False]
    sender.caller = sender.caller._replace(operator=principals.OPERATOR)
    assert sender.has_key_for_faculty(2)
