"""Calendar feeds and API tokens across a backup and a restore."""

import shlex
from urllib.parse import urlsplit

from tests.api.client import running_api
from tests.api.feeds import list_feeds
from tests.process.running_cluster import aulario


def test_feed_urls_work_after_a_restore_and_tokens_can_be_created_again(api, term, tmp_path):
    backup, directory = tmp_path / "backup", tmp_path / "restored"
    api.run("term", "dates", term, "2031-02-03", "2031-02-28")
    api.run("request", "--term", term, "--faculty", 1, term, 1, 0, "--when", "Mo 8-10")
    active_url, revoked_url = (urlsplit(api.run("web", "calendar", "new", "--program", term).strip()) for _ in range(2))
    active_feed, revoked_feed = list_feeds(api.directory)[-2:]
    token = api.token("operator:local", "program:1/*", name=term)
    api.run("backup", backup)
    api.run("web", "calendar", "revoke", revoked_feed.id)
    api.run("backup", backup)

    contents = b"".join(path.read_bytes() for path in backup.rglob("*") if path.is_file())
    for secret in (token, active_url.path.removesuffix(".ics").rpartition("/")[2]):
        assert secret.encode() not in contents

    (directory / "lost+found").mkdir(parents=True)  # as on a new disk
    output = aulario("restore", backup, "--dir", directory).stdout
    assert f"{active_feed.id}  program {term}" in output
    assert revoked_feed.id not in output
    assert [feed.hash for feed in list_feeds(directory)] == [feed.hash for feed in list_feeds(api.directory)]
    [command] = [line for line in output.splitlines() if f"token new {term} " in line]
    with running_api(directory, "--profile", "slow") as restored:
        assert restored.call("GET", "/rooms", token=token).status == 401
        new_token = aulario(*shlex.split(command)[1:]).stdout.strip()
        assert restored.call("GET", "/rooms", token=new_token).status == 200
        assert restored.tokens.named(term).principals == api.tokens.named(term).principals
        calendar = restored.send("GET", active_url.path)
        assert (calendar.status, calendar.content.count(b"BEGIN:VEVENT")) == (200, 4)
        assert restored.send("GET", revoked_url.path).status == 404
