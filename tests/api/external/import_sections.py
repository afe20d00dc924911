"""Import a list through a generated client: `import_sections.py URL TERM < rows`. Run by tests.prove.api_client."""

import json
import os
import sys
import time

import httpx
from aulario_client import AuthenticatedClient
from aulario_client.api.default import import_sections
from aulario_client.models import Section, SectionList

CALLS_MAX = 200

url, term = sys.argv[1:]
body = SectionList(sections=[Section(**row) for row in json.load(sys.stdin)])
client = AuthenticatedClient(
    url,
    os.environ["TOKEN"],
    timeout=httpx.Timeout(30),
    raise_on_unexpected_status=True,
    httpx_args={"trust_env": False},
)
for calls in range(1, CALLS_MAX + 1):
    try:
        response = import_sections.sync_detailed(term, client=client, body=body)
    except httpx.TransportError:
        time.sleep(1)
        continue
    if response.status_code == 200:
        json.dump({"calls": calls, **response.parsed.to_dict()}, sys.stdout)
        break
    if response.status_code != 503:
        sys.exit(f"status {response.status_code}: {response.content.decode()}")
    time.sleep(int(response.headers["Retry-After"]))
else:
    sys.exit(f"no result after {CALLS_MAX} calls")
