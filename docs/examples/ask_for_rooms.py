"""Request rooms from faculty 1 of a running cluster: `python ask_for_rooms.py cluster [SECOND_ADDRESS]`.

The second address, such as tcp://10.0.0.11:6000, is that of the faculty's second process.
"""

import json
import sys
import tomllib
import uuid
from pathlib import Path

import zmq

cluster = Path(sys.argv[1])
endpoint = tomllib.loads((cluster / "aulario.toml").read_text())["faculties"][0]["endpoint"]
addresses = [endpoint, *sys.argv[2:]]
keys = tomllib.loads((cluster / "keys/secret/program-1-all.toml").read_text())  # valid for all programs of faculty 1
faculty_keys = tomllib.loads(next(cluster.glob("keys/allowed/faculty-1.*.toml")).read_text())


def ask(address, request):
    """Return the status of the faculty's reply, or UNKNOWN after a timeout."""
    # A REQ socket cannot send again before it has received a reply, so each attempt has its own.
    with zmq.Context.instance().socket(zmq.REQ) as faculty:
        faculty.curve_serverkey = faculty_keys["curve_public"].encode()
        faculty.curve_publickey, faculty.curve_secretkey = keys["curve_public"].encode(), keys["curve_secret"].encode()
        faculty.linger = 0  # discard an unsent request when the socket is closed
        faculty.connect(address)
        faculty.send(json.dumps(request).encode())
        if not faculty.poll(16_000):  # the faculty replies within 10 s, or 15 s under heavy load
            return "UNKNOWN"
        return json.loads(faculty.recv())["status"]


# Every attempt has the same transaction id, so the rooms are booked at most once.
request = {"transaction_id": str(uuid.uuid4()), "programa": "Biología", "salones": 7, "laboratorios": 2}
for address in addresses:
    status = ask(address, request)
    if status not in ("UNKNOWN", "UNAVAILABLE"):
        break
    print(f"{address} has no result for transaction {request['transaction_id']}", file=sys.stderr)
print(status)
