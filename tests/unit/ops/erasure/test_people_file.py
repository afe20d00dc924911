"""The file of `aulario people erase --file`, as people save it."""

import pytest

from ops.errors import OperationError
from ops.services.erasure.order import read_people
from tests.unit.ops.erasure.campus import ANA, JUANA


def read(tmp_path, text, encoding="utf-8"):
    (path := tmp_path / "leavers.csv").write_bytes(text.encode(encoding))
    with path.open("rb") as file:
        return read_people(file)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252", "utf-16"])
@pytest.mark.parametrize(
    "text",
    [
        f'{ANA},Ana Muñoz,"Muñoz, Ana"\n{JUANA}',
        f"Nombre;Correo\r\nAna Muñoz;Ana@Example.edu\r\n\r\nMuñoz, Ana; {ANA}\r\nn/a;{JUANA}\r\n",
        f"account\tname\tname 2\n{ANA}\tAna Muñoz\tMuñoz, Ana\n{JUANA}\t\t\n",
    ],
)
def test_each_account_gets_its_names(tmp_path, text, encoding):
    assert read(tmp_path, text, encoding) == {ANA: ["Ana Muñoz", "Muñoz, Ana"], JUANA: []}


def test_file_may_have_only_addresses(tmp_path):
    assert read(tmp_path, f"Email\n{ANA}\n{JUANA}\n") == {ANA: [], JUANA: []}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"Email,Name,Department\n{ANA},Ana Muñoz,Physics", "has the columns Email, Name, Department"),
        (f"Email,First name,Last name\n{ANA},Ana,Muñoz", "full names"),
        (f"Email,Name\n{ANA},Muñoz, Ana", "line 2.*quotes"),
        (f"{ANA},Ana Muñoz\njuana,Juana Gil", "line 2, has 0 addresses"),
        (f"{ANA},{JUANA}", "line 1, has 2 addresses"),
        ("account,name\n", "no addresses"),
    ],
)
def test_file_that_could_erase_other_words_or_miss_someone_is_refused(tmp_path, text, message):
    with pytest.raises(OperationError, match=message):
        read(tmp_path, text)
