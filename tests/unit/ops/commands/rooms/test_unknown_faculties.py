"""Reading a list whose faculties the cluster lacks."""

from dataclasses import replace
from unittest.mock import patch

from nodes.config.cluster import single_host_config
from ops.commands.rooms.options.unknown_faculties import FacultiesToAdd
from ops.config.cluster_options import ClusterOptions
from ops.lists.files import tables
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list


def test_a_list_with_new_faculties_is_decoded_once(tmp_path):
    config = single_host_config(tmp_path, cluster_id="test", faculties=1)
    config = replace(config, logged=config.logged._replace(is_known=True))
    new_faculties = FacultiesToAdd(ClusterOptions(tmp_path, None), config, True, (), yes=True)
    with (
        patch.object(new_faculties, "_used_faculty_ids", return_value=[1]),
        patch.object(tables, "decode_table_text", wraps=tables.decode_table_text) as decode,
    ):
        result = new_faculties.read(
            lambda data, faculties: read_list(data, ListOptions("2025-2", faculties)),
            b"faculty,program,rooms\nMusic,Choir,1\n",
            encoding=None,
        )
    assert [request.faculty_id for request in result.requests] == [2]
    decode.assert_called_once()
