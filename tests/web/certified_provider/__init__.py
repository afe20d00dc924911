"""npm's certified `oidc-provider`, run with Node.js."""

import json
import os
import shutil
import subprocess
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest

from nodes.process.parent_death import die_with_parent
from tests.process.running_cluster import REPOSITORY, wait_for

MODULES = REPOSITORY / ".venv/oidc-provider/node_modules"
CLIENT_SECRET = "Qx8~client+secret/of-the-tests="


@contextmanager
def certified_provider(directory, issuer, *site_urls):
    """Run a provider that knows the client `aulario`. For HTTPS, `directory` must have rooms.pem and rooms.key."""
    if not MODULES.exists():
        pytest.skip("oidc-provider is not installed: make oidc-provider")
    redirect_urls = [f"{url}/entrar/oidc/callback" for url in site_urls]
    options = {
        "issuer": issuer,
        "client": {"client_id": "aulario", "client_secret": CLIENT_SECRET, "redirect_uris": redirect_urls},
        "certificates": issuer.startswith("https") and str(directory),
    }
    log = directory / "provider.log"
    with log.open("w") as output:
        process = subprocess.Popen(
            [shutil.which("node"), Path(__file__).with_name("server.cjs"), json.dumps(options)],
            env={"NODE_PATH": str(MODULES)},
            stdout=output,
            stderr=output,
            preexec_fn=partial(die_with_parent, os.getpid()),
        )
    try:
        wait_for(lambda: "listening\n" in log.read_text() or process.poll(), "a provider that listens")
        assert process.poll() is None, log.read_text()
        yield
    finally:
        process.kill()
        process.wait()


def claims_of(name, **claims):
    return json.dumps({"sub": name, "email": f"{name}@example.edu", "email_verified": True} | claims)


def sign_in_with_browser(page, name, **claims):
    """Go from Aulario's sign-in page through the provider's, and return the last response."""
    page.locator("#oidc").click()
    page.locator("[name=claims]").fill(claims_of(name, **claims))
    with page.expect_navigation() as navigation:
        page.locator("[name=claims]").press("Enter")
    return navigation.value
