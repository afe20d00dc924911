"""docs/operate/sign-in.md on three machines: the setup, the load balancer, and the loss of a machine."""

import json
import re
from contextlib import ExitStack
from textwrap import dedent

import httpx2
import pytest

from ops.cluster.session_key import generate_session_key, read_session_key
from tests.certificates import client_context, write_certificate
from tests.links.machines import (
    ADDRESSES,
    CERTIFICATE_NAMES,
    INSTALL_WITH_HTTPS,
    commands_in,
    machines_in,
    replacement_of,
)
from tests.process.running_cluster import REPOSITORY, WITHIN_S, wait_for
from tests.web.certified_provider import CLIENT_SECRET, certified_provider, sign_in_with_browser
from tests.web.nginx import HOST, documented_config, start_nginx
from tests.web.site import chromium, new_context

SETUP = (REPOSITORY / "docs/operate/sign-in.md").read_text(encoding="utf-8").split("\n##")[1]
TEST_ADDRESS = "10.0.0.1"
ISSUER, DIRECT, BALANCED = f"https://{TEST_ADDRESS}:8443", f"https://{HOST}:9680", f"https://{HOST}"
RESOLVER = f"--host-resolver-rules=MAP {HOST}:9680 {ADDRESSES['a']},MAP {HOST}:443 {TEST_ADDRESS}"


def follow_setup(machines, authority):
    commands = commands_in("sign-in.md", "Set up OpenID Connect")
    assert len(re.findall(r"^\d\. ", SETUP, re.MULTILINE)) == 2 and len(commands) <= 5  # signing in is a further step
    (machines.home("a") / "client-secret").write_text(CLIENT_SECRET)
    table = dedent(re.search(r"```toml(.*?)```", SETUP, re.DOTALL)[1]).replace("https://login.example.edu", ISSUER)
    with (machines.home("a") / "cluster/aulario.toml").open("a") as file:
        file.write(f'{table}ca = "{authority}"\n')
    machines.follow(commands)


def start_load_balancer(stack, machines, directory):
    paths = {"/etc/nginx/": f"{directory}/", "/etc/ssl/certs/ca-certificates.crt": f"{directory}/rooms.pem"}
    process = stack.enter_context(start_nginx(directory, documented_config("load-balancer.conf", paths), "root"))
    stack.callback(process.terminate)
    for machine in "ab":
        path = machines.home(machine) / "cluster/aulario.toml"
        path.write_text(path.read_text().replace(DIRECT, BALANCED))


def sign_in(browser, url, name):
    page = new_context(browser, ignore_https_errors=True, base_url=url).new_page()
    page.goto("/")
    sign_in_with_browser(page, name, groups="lecturers")
    assert page.locator(".who .name").inner_text() == f"{name}@example.edu"
    return page


def status_on(machines, machine, page, path):
    """Ask one machine directly, with a browser's session."""
    cookies = "; ".join(f"{cookie['name']}={cookie['value']}" for cookie in page.context.cookies(BALANCED))
    with machines.on(machine), httpx2.Client(verify=client_context(), trust_env=False, timeout=WITHIN_S) as http:
        url = f"https://{ADDRESSES[machine]}:9680{path}"
        return http.get(url, headers={"Host": HOST, "Cookie": cookies}).status_code


def warnings_on(machines, machine):
    causes = json.loads(machines.run(machine, "aulario status --wait -o json"))["diagnosis"]["causes"]
    return {cause["code"]: cause["message"] for cause in causes}


@pytest.mark.timeout(400)
def test_sessions_work_on_both_machines_and_survive_the_loss_of_one(tmp_path):
    front = tmp_path / "front"
    write_certificate(front, TEST_ADDRESS, HOST)
    with machines_in(tmp_path) as machines, ExitStack() as stack:
        stack.enter_context(certified_provider(front, ISSUER, DIRECT, BALANCED))
        write_certificate(machines.home("a"), *CERTIFICATE_NAMES)
        machines.follow(INSTALL_WITH_HTTPS)
        follow_setup(machines, front / "rooms.pem")
        browser = stack.enter_context(chromium(RESOLVER))
        sign_in(browser, DIRECT, "eva").close()

        start_load_balancer(stack, machines, front)
        old_key = read_session_key(machines.home("b") / "cluster")
        generate_session_key().save(machines.home("b") / "cluster")
        assert list(warnings_on(machines, "a")) == ["session_key_differs"]
        old_key.save(machines.home("b") / "cluster")
        assert warnings_on(machines, "a") == {}

        # A new role and a removal apply to the next page.
        eva, luis = sign_in(browser, BALANCED, "eva"), sign_in(browser, BALANCED, "luis")
        assert [cookie["secure"] for cookie in eva.context.cookies(BALANCED)] == [True]
        assert [status_on(machines, machine, luis, "/registro") for machine in "ba"] == [403, 403]
        machines.run("a", "aulario people add luis@example.edu --as faculty:1")
        assert [status_on(machines, machine, luis, "/registro") for machine in "ba"] == [200, 200]
        with luis.expect_websocket() as stream:
            luis.goto("/registro")
        stream.value.wait_for_event("framereceived")
        machines.run("b", "aulario people remove luis@example.edu")
        assert [status_on(machines, machine, luis, "/registro") for machine in "ba"] == [303, 303]
        luis.wait_for_url(re.compile("/entrar"))

        # The machine that began the session is cut off, and then lost.
        assert "eva@example.edu" in (machines.home("a") / "cluster/web/acts.jsonl").read_text()
        machines.unplug("a")
        wait_for(lambda: status_on(machines, "a", eva, "/sesion") == 503, "a refusal by the machine that is cut off")
        machines.destroy("a")
        wait_for(lambda: eva.goto("/aulas").status == 200, "a page from the other machine")
        assert eva.locator(".who .name").inner_text() == "eva@example.edu"

        # Its replacement gets the client secret and a new key, and the old key works nowhere.
        machines.plug_in("a")
        replace, *other_commands = replacement_of("a", "b")
        assert "client secret" in machines.attempt("b", f"{replace.text} --compromised").stderr
        machines.follow(other_commands)
        assert warnings_on(machines, "b") == {}
        assert [status_on(machines, machine, eva, "/sesion") for machine in "ab"] == [303, 303]
        again = sign_in(browser, BALANCED, "eva")
        assert [status_on(machines, machine, again, "/sesion") for machine in "ab"] == [204, 204]
        old_key.save(machines.home("a") / "cluster")
        assert status_on(machines, "a", eva, "/sesion") == 303
        assert "was revoked" in warnings_on(machines, "b")["oidc_failed"]
