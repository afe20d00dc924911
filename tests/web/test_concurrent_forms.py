"""Two operators have the same form open. Neither loses a change, and a conflict is reported."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.web.fall_and_spring import fall_and_spring

BETWEEN_TERMS = "/periodos/reglas/entre-periodos"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c")) as running:
        yield running


def open_forms(site, url, count):
    return [site.browse(url, language="en") for _ in range(count)]


def save(page, **values):
    for name, value in values.items():
        page.fill(f"#{name}", value)
    return page.submit().status


def rules_of(site, term):
    """Return a term's rules, or for None those between terms."""
    command = ("between",) if term is None else ("rules", term)
    return site.rows("term", *command)[0]["rules"]


def roles_of(site, account):
    [person] = [row for row in site.rows("people", "list") if row["account"] == account]
    return person["as"], person["blocked"]


def test_dates_and_breaks(site):
    def dates():
        [term] = site.rows("term", "dates", "Spring")
        return term["first"], term["last"]

    first, second, third = open_forms(site, "/periodos/fechas?periodo=Spring", 3)
    site.run("term", "dates", "Spring", "--pause", "2027-03-01 Holiday")
    assert save(first, desde="2027-01-19") == save(second, hasta="2027-05-06") == 200
    assert dates() == ("2027-01-19", "2027-05-06")
    assert "Holiday" in second.text("#breaks")

    assert save(third, hasta="2027-05-05") == 400
    assert "2027-05-06" in third.text("#hasta-error")
    assert dates() == ("2027-01-19", "2027-05-06")
    assert third.submit().status == 200
    assert dates() == ("2027-01-19", "2027-05-05")


@pytest.mark.parametrize(
    ("url", "term", "hours"), [("/periodos/reglas?periodo=Spring", "Spring", 3), (BETWEEN_TERMS, None, 6)]
)
def test_rules(site, url, term, hours):
    first, second, third = open_forms(site, url, 3)
    first.check("[name=status][value=everyone]")
    assert save(first, notice_hours=str(hours)) == save(second, pending_max="9") == 200
    rules = rules_of(site, term)
    assert (rules["open_to"], rules["notice_hours"], rules["pending_max"]) == ("everyone", hours, 9)

    assert save(third, notice_hours=str(hours + 1), answer_days="2") == 400
    assert f"“{hours}”" in third.text("#notice_hours-error")
    assert rules_of(site, term) == rules
    assert third.submit().status == 200
    assert rules_of(site, term) == rules | {"notice_hours": hours + 1, "answer_days": 2}


def test_simultaneous_changes_of_one_rule_have_one_winner(site):
    pages = open_forms(site, "/periodos/reglas?periodo=Fall", 4)
    with ThreadPoolExecutor(len(pages)) as pool:
        statuses = list(pool.map(lambda index: save(pages[index], notice_hours=str(10 + index)), range(len(pages))))
    assert sorted(statuses) == [200, 400, 400, 400]
    assert rules_of(site, "Fall")["notice_hours"] == 10 + statuses.index(200)


def test_roles(site):
    account = "luis@example.edu"
    site.run("people", "add", account, "--as", "faculty:1", "--as", "reader")
    first, second, third, fourth = open_forms(site, f"/sistema/accesos?persona={account}", 4)
    first.check("[name=facultad][value='2']")
    second.uncheck("[name=facultad][value='1']")
    assert first.click("Save the role").status == second.click("Save the role").status == 200
    assert roles_of(site, account) == (["auditor:local", "faculty:2", "program:2/*"], False)

    site.run("people", "add", account, "--as", "reader")
    third.uncheck("[name=facultad][value='1']")
    third.check("[name=rol][value=operador]")
    assert third.click("Save the role").status == 400
    assert "“Reader”" in third.text("#rol-error")
    assert roles_of(site, account) == (["auditor:local"], False)

    site.run("people", "remove", account)
    assert fourth.click("Save the role").status == 400
    assert roles_of(site, account) == ([], True)


def test_browser_saves_each_form(site, visit):
    site.run("people", "add", "eva@example.edu", "--as", "reader")
    for url in (
        "/periodos/fechas?periodo=Spring",
        "/periodos/reglas?periodo=Fall",
        "/sistema/accesos?persona=eva@example.edu",
    ):
        page = visit(url)
        with page.expect_navigation() as navigation:
            page.click("form:has([name^=shown_]) button.main")
        assert navigation.value.status == 200
