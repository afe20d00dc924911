"""Small files of the witness, `keys/` and `web/`, byte for byte as releases store them. Never change these samples."""

from es.replication.messages import NO_LEASE_SUFFIX, RebuildChallenge, unpack_register
from nodes.config.cluster import single_host_config
from nodes.keys.public_keys import is_key_revoked
from nodes.replication import witness_state_file
from nodes.replication.datadir import load_rebuild_challenge
from nodes.rooms.principals import VISITOR
from ops.cluster.grants.files import GrantFiles
from projections.rooms.directory.grants import TOKEN

BOOTSTRAP = (
    bytes.fromhex("6dc9ce6b90c643f23d47639f9f77dcdef08352cf1fe2f21a7e24054652ecc8b2")
    + b"\x94\xb1rebuild-challenge\xa1c\x05\xa2w1"
)
REGISTER = bytes.fromhex("16367aacb67a4a017c8da8ab95682ccb390863780f7114dda0a0e0c55644c7c4") + b"second"
NO_LEASE_REGISTER = (
    bytes.fromhex("f8b1eeec0b33d4073532df9e8e79b8d66f8793a21231b2a0699979bfee8733c5")
    + b"\x96\xa1c\x02\x92\xa1a\xa11\x91\x92\xa1a\xa11\x01\xaea.5.7.no-lease"
)
VISITOR_TOKEN = 'name = "door%20sign"\ncreated_us = "1"\ncreator = "olga@example.edu"\nkeys = "visitor="\n'


def test_replacement_witness_reads_its_stored_challenge(tmp_path):
    config = single_host_config(tmp_path, cluster_id="c", faculties=0)
    config.witness.data.mkdir(parents=True)
    (config.witness.data / "bootstrap").write_bytes(BOOTSTRAP)
    assert load_rebuild_challenge(config) == RebuildChallenge("c", 5, "w1")


def test_stored_register_is_read_and_replaced_beside_its_spare(tmp_path):
    register, spare = tmp_path / "register", tmp_path / "register.new"
    register.write_bytes(REGISTER)
    spare.write_bytes(bytes(len(REGISTER)))
    assert witness_state_file.load(register) == b"second"
    witness_state_file.save(register, b"third")
    assert (witness_state_file.load(register), spare.read_bytes()) == (b"third", REGISTER)


def test_stored_register_keeps_the_suffix_of_its_author(tmp_path):
    (tmp_path / "register").write_bytes(NO_LEASE_REGISTER)
    register = unpack_register(witness_state_file.load(tmp_path / "register"))
    assert (register.epoch, register.author) == (2, f"a.5.7{NO_LEASE_SUFFIX}")


def test_stored_marker_revokes_only_its_key(tmp_path):
    (tmp_path / "revoked").mkdir()
    (tmp_path / "revoked" / "4f1c09a2b7d85e63").touch()
    assert is_key_revoked(tmp_path, "4f1c09a2b7d85e63")
    assert not is_key_revoked(tmp_path, "0f1c09a2b7d85e63")


def test_stored_token_has_the_visitor_role(tmp_path):
    (tmp_path / "web/tokens").mkdir(parents=True)
    (tmp_path / "web/tokens" / ("a" * 64)).write_text(VISITOR_TOKEN)
    token = GrantFiles(tmp_path).get(TOKEN, "a" * 64)
    assert (token.name, token.keys) == ("door sign", {VISITOR: ""})
