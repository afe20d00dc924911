"""`aulario room edit`, and the renames and joined rooms of `term open`."""

from pathlib import Path

import pytest

from ops.services.terms.room_names import rooms_by_name
from ops.web.views.booking_advice import prefilled_form_url
from projections.rooms.audit.checker import check_rooms
from tests.laws.campus import opened_campus, run_command

pytestmark = pytest.mark.slow

DATES = {"T": ("2035-09-03", "2035-12-14"), "Spring": ("2036-01-14", "2036-05-02")}
YEAR = "Year 2036-01-14"
ROWS = {"Oak": "30,pc", "Elm": "30,", "Ash": "80,", "Oak+Elm": "60,pc"}


@pytest.fixture
def campus():
    with opened_campus(setup=()) as campus:
        for term, dates in DATES.items():
            succeed(list_rooms(term))
            succeed(run_command("term", "dates", term, *dates))
        yield campus


def succeed(outcome):
    assert outcome.status == 0, outcome
    return outcome


def refusal_of(campus, command, *arguments, **values):
    seq = campus.history.seq
    outcome = command(*arguments, **values)
    assert (outcome.status != 0, campus.history.seq) == (True, seq), outcome
    return " ".join(outcome.stderr.split())


def list_rooms(term, *options, **changed_rows):
    """Send ROWS with some changes. A row is `SEATS,FEATURES`, or None for a removed room."""
    rows = [f"{name},{row}" for name, row in (ROWS | changed_rows).items() if row]
    Path("rooms.csv").write_text("\n".join(["Room,Seats,Equipment", *rows]))
    return run_command("term", "open", term, "--rooms", "rooms.csv", "--yes", *options)


def edit(*words):
    return run_command("room", "edit", *words, "--yes")


def request(name, room, when, *options):
    return run_command("request", name, 1, 0, "--faculty", 1, "--need", room, "--when", when, *options)


def open_year():
    succeed(request("Talk", "Elm", "2036-06-16 7-8", "--open-year"))


def rooms_named(campus, name):
    """Return the seats and features of a room in each term that has it."""
    rooms = {term.name: rooms_by_name(term.catalog).get(name) for term in campus.history.terms.values()}
    return {term: (room.seats, *room.labels) for term, room in rooms.items() if room}


@pytest.mark.parametrize("term", DATES)
@pytest.mark.parametrize("is_year_open", [False, True])
def test_rename_reaches_every_term_and_the_year(campus, term, is_year_open):
    if is_year_open:
        open_year()
    succeed(edit("Ash", "--name", "Curie", "--term", term))
    if not is_year_open:
        open_year()
    assert (rooms_named(campus, "Ash"), set(rooms_named(campus, "Curie"))) == ({}, {*DATES, YEAR})


@pytest.mark.parametrize(("today", "names"), [("2036-01-05", {"T", "Spring"}), ("2037-01-05", {"Spring"})])
def test_rename_skips_only_terms_that_no_new_year_can_overlap(campus, today, names):
    campus.connect(f"{today} 09:00")
    succeed(edit("Ash", "--name", "Curie", "--term", "Spring"))
    assert set(rooms_named(campus, "Curie")) == names


def test_bookings_closures_rules_and_joined_rooms_follow_a_rename(campus):
    succeed(request("Art", "Oak+Elm", "Mo 8-10", "--term", "Spring"))
    succeed(run_command("room", "close", "Oak", "--on", "2036-01-15", "--term", "Spring", "--reason", "paint"))
    succeed(run_command("term", "rules", "Spring", "--request-rooms", "Oak"))
    succeed(edit("Oak", "--name", "Curie"))
    assert "Curie+Elm" in run_command("allocations", "--term", "Spring").stdout
    assert campus.history.rules("Spring").request_rooms == ("Curie",)
    statuses = [request(day, "Curie", f"2036-01-{day} 8-10", "--term", "Spring").status for day in (14, 15, 16)]
    assert statuses == [1, 1, 0]
    assert check_rooms(campus.driver.batches) == []


def test_class_that_asked_for_a_room_by_name_lacks_nothing_after_a_rename(campus):
    succeed(request("Art", "Ash", "Mo 8-10", "--transaction-id", "art"))
    assert "Art" not in succeed(edit("Ash", "--name", "Curie")).stdout
    assert "Art" not in run_command("today").stdout
    succeed(run_command("change", "art", "--seats", 70))


def test_year_that_is_opened_later_has_the_losses_of_a_renamed_room(campus):
    succeed(run_command("term", "rules", "Spring", "--open-to", "operators"))
    succeed(edit("Ash", "--seats", 70, "--term", "Spring"))
    succeed(edit("Ash", "--name", "Curie"))
    succeed(edit("Oak", "--name", "Gauss", "--features", "", "--keep-joined", "--term", "Spring"))
    open_year()
    assert [rooms_named(campus, name)["Year 2035-09-03"] for name in ("Curie", "Gauss")] == [(70,), (30,)]


def test_term_that_is_opened_from_an_old_file_gets_the_present_name(campus):
    succeed(edit("Oak", "--name", "Curie"))
    succeed(edit("Curie", "--name", "Gauss"))
    assert "Oak has been renamed to Gauss" in succeed(list_rooms("Next")).stderr
    assert set(rooms_named(campus, "Gauss+Elm")) == {*DATES, "Next"}


def test_repeated_rename_changes_nothing(campus):
    succeed(edit("Ash", "--name", "Curie"))
    seq = campus.history.seq
    succeed(edit("Ash", "--name", "Curie"))
    assert campus.history.seq == seq


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("Ash", "--name", "Elm"), "Elm is another room in term T"),
        (("Ash", "--name", "ELM"), "Elm is another room in term T"),
        (("Ash", "--name", "Fir"), "Fir is another room in term Spring"),
        (("Ash", "--name", "A+B"), "marks a joined room"),
        (("Ash", "--name", " "), "Enter a name"),
        (("Oak", "--name", "x" * 198), "joined room"),
        (("Oak+Elm", "--name", "Hall"), "Rename a part"),
        (("Oak+Elm", "--kept-for", 1), "Edit a part"),
        (("Ash", "--name", "Curie", "--this-term"), "only one term"),
        (("Ash", "--kept-for", 9), "9"),
        (("Ash",), "nothing to change"),
        (("Yew", "--seats", 5), "Yew cannot be edited"),
        (("Oak", "--seats", 12), "--change-joined (Oak+Elm: seats 60 → 42) or --keep-joined"),
    ],
)
def test_refused_edit_names_its_cause(campus, words, message):
    succeed(list_rooms("Spring", Fir="10,"))
    assert message in refusal_of(campus, edit, *words)


def test_this_term_limits_everything_but_the_name(campus):
    succeed(edit("Ash", "--name", "Curie", "--seats", 70, "--features", "piano", "--this-term"))
    assert rooms_named(campus, "Curie") == {"T": (70, "piano"), "Spring": (80,)}


def test_omitted_options_keep_their_values(campus):
    def owners():
        return [len(rooms_by_name(campus.history.terms[term].catalog)["Ash"].kept_for) for term in DATES]

    succeed(edit("Ash", "--kept-for", 2, "--features", "piano"))
    succeed(edit("Ash", "--seats", 70))
    assert (rooms_named(campus, "Ash")["Spring"], owners()) == ((70, "piano"), [1, 1])
    succeed(edit("Ash", "--for-everyone", "--features", ""))
    assert (rooms_named(campus, "Ash")["Spring"], owners()) == ((70,), [0, 0])


def test_dry_run_shows_every_term_and_changes_nothing(campus):
    seq = campus.history.seq
    outcome = succeed(run_command("room", "edit", "Oak", "--name", "Curie", "--seats", 12, "--dry-run"))
    assert "Curie+Elm: seats 60 → 42" in outcome.stdout and "in term Spring" in outcome.stderr
    assert campus.history.seq == seq


@pytest.mark.parametrize(
    ("options", "joined"),
    [
        (("--seats", 12, "--features", "piano", "--change-joined"), (42, "piano")),
        (("--seats", 12, "--features", "", "--keep-joined"), (60, "pc")),
        (("--seats", 0), (60, "pc")),
    ],
)
def test_joined_room_changes_with_its_part_on_request(campus, options, joined):
    succeed(edit("Oak", *options))
    assert rooms_named(campus, "Oak+Elm") == dict.fromkeys(DATES, joined)


def test_joined_room_of_a_later_term_loses_the_seats_of_its_part(campus):
    succeed(list_rooms("Spring", **{"Elm+Ash": "110,"}))
    succeed(edit("Ash", "--seats", 50, "--features", "piano"))
    assert rooms_named(campus, "Elm+Ash") == {"Spring": (80,)}


@pytest.mark.parametrize(
    ("options", "ash", "curie"),
    [
        (("--renamed", "Ash=Curie"), {}, dict.fromkeys(DATES, (70, "piano"))),
        (("--renamed", "Ash=Curie", "--this-term"), {}, {"T": (70, "piano"), "Spring": (80,)}),
        (("--not-renamed",), {"Spring": (80,)}, {"T": (70, "piano")}),
    ],
)
def test_script_must_say_whether_a_list_renames_a_room(campus, options, ash, curie):
    rows = {"Ash": None, "Curie": "70,piano"}
    for other_options in ((), ("--all-terms",)):
        assert "add --renamed Ash=Curie;" in refusal_of(campus, list_rooms, "T", *other_options, **rows)
    succeed(list_rooms("T", *options, **rows))
    assert (rooms_named(campus, "Ash"), rooms_named(campus, "Curie")) == (ash, curie)


def test_several_renames_are_paired_by_their_seats(campus):
    rows = {"Oak": None, "Ash": None, "Oak+Elm": None, "Curie": "80,", "Gauss": "30,pc", "Gauss+Elm": "60,pc"}
    assert "--renamed Oak=Gauss --renamed Ash=Curie;" in refusal_of(campus, list_rooms, "T", **rows)


def test_list_cannot_rename_a_room_to_another_one(campus):
    assert "Elm is another room" in refusal_of(campus, list_rooms, "T", "--renamed", "Ash=Elm", Ash=None)


@pytest.mark.parametrize(("row", "expected"), [("12,pc", "seats 60 → 42"), ("30,", "pc →")])
def test_list_must_confirm_a_joined_room_that_keeps_what_its_part_loses(campus, row, expected):
    assert expected in refusal_of(campus, list_rooms, "T", Oak=row)
    succeed(list_rooms("T", "--keep-joined", Oak=row))
    assert rooms_named(campus, "Oak+Elm")["T"] == (60, "pc")


@pytest.mark.parametrize("rows", [{"Oak": "40,pc;piano"}, {"Oak": "12,", "Oak+Elm": "45,"}])
def test_list_needs_no_confirmation_for_gains_or_a_corrected_joined_room(campus, rows):
    succeed(list_rooms("T", **rows))


def test_outdated_list_offers_each_room_its_own_former_name(campus):
    succeed(edit("Ash", "--name", "Curie", "--seats", 30))
    succeed(edit("Elm", "--name", "Noether", "--seats", 80, "--keep-joined"))
    refusal = refusal_of(campus, list_rooms, "T")
    assert "--renamed Curie=Ash" in refusal
    assert "--renamed Noether=Elm" in refusal


def test_term_that_is_opened_after_all_others_were_closed_gets_the_name(campus):
    succeed(run_command("term", "close", "Spring", "--yes"))
    succeed(edit("Ash", "--name", "Curie"))
    succeed(run_command("term", "close", "T", "--yes"))
    succeed(list_rooms("Fall"))
    assert rooms_named(campus, "Curie") == {"T": (80,), "Fall": (80,)}


def test_form_that_repeats_a_request_has_the_new_name(campus):
    succeed(request("Talk", "Ash", "Mo 8-10", "--prefer", "Ash"))
    succeed(edit("Ash", "--name", "Curie"))
    [talk] = campus.history.bookings("T")
    assert "necesita=Curie&prefiere=Curie" in prefilled_form_url(talk, talk.requirements)
