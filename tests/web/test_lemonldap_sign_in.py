"""The built-in sign-in against a real LemonLDAP::NG, with the manual's settings."""

import re

import httpx2
import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import REPOSITORY, WITHIN_S, aulario, wait_for
from tests.web.in_process import in_process_cluster
from tests.web.lemonldap import CLIENT_SECRET, lemonldap, skip_unless_installed
from tests.web.site import Site

pytestmark = pytest.mark.prove

MANUAL = (REPOSITORY / "docs/operate/sign-in.md").read_text(encoding="utf-8")


@pytest.fixture
def site(tmp_path):
    skip_unless_installed()
    directory = tmp_path / "c"
    assert aulario("init", "--dir", directory, "--base-port", find_free_base_port(), "--faculties", 1).returncode == 0
    with in_process_cluster(directory) as cluster:
        yield Site(cluster)


def configure(site, issuer):
    example = re.search(r"\*\*LemonLDAP::NG\*\*.*?```toml(.*?)```", MANUAL, re.DOTALL)[1]
    with (site.cluster.directory / "aulario.toml").open("a") as file:
        file.write(f'[web.oidc]\nclient_id = "aulario"\nurl = "{site.url}"\ndomains = ["example.edu"]')
        file.write(example.replace("https://auth.example.edu", issuer))
    (site.cluster.directory / "oidc").mkdir()
    (site.cluster.directory / "oidc/client-secret").write_text(CLIENT_SECRET)
    site.run("web", "oidc")
    wait_for(lambda: site.browse("/entrar", signed_in=False).count("#oidc"), "the settings to apply")


def sign_in(site, user):
    """Submit the portal's form, and return the last response."""
    options = {"headers": {"Accept": "text/html", "Accept-Language": "en"}, "timeout": WITHIN_S}
    with httpx2.Client(follow_redirects=True, trust_env=False, **options) as http:
        portal = http.get(f"{site.url}/entrar/oidc?to=/mi-semana")
        form = dict(re.findall(r'name="(token|url)" value="([^"]*)"', portal.text))
        return http.post(portal.url, data=form | {"user": user, "password": user})


def test_lecturer_signs_in_once_the_portal_signs_with_its_key(site, tmp_path):
    def warnings():
        return [item["message"] for item in site.rows("status")[0]["diagnosis"]["causes"] if "oidc" in item["code"]]

    issuer = f"http://localhost:{find_free_base_port(1)}"
    with lemonldap(tmp_path / "default", issuer, site.url, "HS512"):
        configure(site, issuer)
        assert sign_in(site, "dwho").status_code == 403
        assert re.search("HS512 is not accepted.*RS256", warnings()[0])
    with lemonldap(tmp_path / "corrected", issuer, site.url, "RS256"):
        lecturer = sign_in(site, "dwho")
        assert (lecturer.status_code, lecturer.url.path) == (200, "/mi-semana")
        assert "dwho@example.edu" in lecturer.text
        assert "has no role" in sign_in(site, "rtyler").text
        with httpx2.Client(trust_env=False, timeout=WITHIN_S) as http:
            state = httpx2.URL(http.get(f"{site.url}/entrar/oidc").headers["Location"]).params["state"]
            assert http.get(f"{site.url}/entrar/oidc/callback", params={"state": state, "code": "é"}).status_code == 403
        assert warnings() == []
