"""A table is Unicode, or its encoding is stated."""

import shlex
from codecs import BOM_UTF8
from pathlib import Path

import click
import pytest

from ops.cli import cli
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.encodings import OFFERED_ENCODINGS, UndecodableFile
from ops.lists.rooms import read_rooms
from ops.text.translations import get_translations
from tests.unit.ops.command import aulario
from tests.unit.ops.lists.files import workbook


def room_list(names: str, encoding: str, line_end: str = "\r\n") -> bytes:
    return line_end.join(["Room;Seats", "Oak;30", *(f"{name};30" for name in names.split(","))]).encode(encoding)


def read_names(data: bytes, encoding: str | None) -> str:
    return ",".join(room.id for room in read_rooms(data, encoding=encoding).rooms[1:])


def refusal(data: bytes, encoding: str | None = None) -> UndecodableFile:
    with pytest.raises(UndecodableFile) as refused:
        read_rooms(data, encoding=encoding)
    return refused.value


@pytest.mark.parametrize(
    ("name", "encoding"),
    [
        ("Diseño", "windows-1252"), ("Biología", "macintosh"), ("Cálculo", "cp850"), ("Łódź", "windows-1250"),
        ("Аудитория", "windows-1251"), ("Güneş", "windows-1254"), ("教室101", "gb18030"), ("講義室表", "cp932"),
    ],
)  # fmt: skip
@pytest.mark.parametrize("line_end", ["\r\n", "\n", "\r"])
def test_code_page_is_refused_until_it_is_stated(name: str, encoding: str, line_end: str) -> None:
    data = room_list(name, encoding, line_end)
    error = refusal(data)
    assert str(error) == "line 3: the text is not UTF-8: save the file as XLSX or CSV UTF-8"
    assert error.samples[encoding] == name
    assert read_names(data, encoding) == name


def test_sample_is_a_word_that_tells_similar_encodings_apart() -> None:
    samples = refusal(room_list("Ogólna,Łódź", "cp1250")).samples
    assert next(iter(samples.items())) == ("windows-1252", "£ódŸ")


def test_sample_is_a_word_and_not_a_lone_letter() -> None:
    assert refusal(room_list("Ñ-101 Salón", "cp1252")).samples["windows-1252"] == "Salón"


def test_sample_shows_a_no_break_space_as_a_space() -> None:
    assert refusal(room_list("Aula\N{NO-BREAK SPACE}1", "cp1252")).samples["windows-1252"] == "Aula 1"


def test_encoding_that_cannot_read_the_file_is_refused_and_not_offered() -> None:
    error = refusal(room_list("Cálculo,Diseño,Pérez,Façade", "mac-roman"), "windows-1252")
    assert str(error).startswith("line 6: the text is not valid windows-1252")
    assert next(iter(error.samples)) == "macintosh"


@pytest.mark.parametrize("encoding", ["ansi-ish", "base64", "rot13", "unicode_escape", "punycode", "undefined", "a\0"])
def test_name_that_is_no_text_encoding_is_refused(encoding: str) -> None:
    assert refusal(room_list("Diseño", "cp1252"), encoding).diagnostic.code == "unknown_encoding"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "xlsx"])
def test_stated_encoding_is_ignored_for_unicode_and_workbooks(encoding: str) -> None:
    is_workbook = encoding == "xlsx"
    data = workbook([["Room", "Seats"], ["Oak", 30], ["Łódź", 30]]) if is_workbook else room_list("Łódź", encoding)
    result = read_rooms(data, encoding="cp1252")
    assert result.rooms[1].id == "Łódź"
    assert "the encoding cp1252 is ignored, because the file is Unicode or a workbook" in map(str, result.notes)


def test_damaged_file_with_a_byte_order_mark_is_not_read_in_a_code_page() -> None:
    with pytest.raises(InvalidImportFile, match="line 3: the text is not valid UTF-8"):
        read_rooms(BOM_UTF8 + room_list("Diseño", "cp1252"), encoding="cp1252")


@pytest.mark.parametrize(("name", "encoding"), [("Аудитория", "utf-16-le"), ("講義室", "iso-2022-jp")])
def test_stated_encoding_applies_to_bytes_that_look_like_ascii(name: str, encoding: str) -> None:
    assert read_names(room_list(name, encoding), encoding) == name


def test_latin_1_means_windows_1252() -> None:
    assert read_names(room_list("L’été", "cp1252"), "ISO-8859-1") == "L’été"


@pytest.mark.parametrize("language", ["en", "es"])
def test_every_offered_encoding_has_a_name(language: str) -> None:
    assert tuple(get_translations(language).table("lists.encodings")) == OFFERED_ENCODINGS


@pytest.mark.parametrize(
    "arguments",
    [["Ana's rooms.csv"], ["--", "-a.csv"], ["a.csv", "--encoding", "ascii"], ["--encoding=utf-8", "a.csv"]],
)
def test_refusal_prints_the_command_to_paste(tmp_path: Path, arguments: list[str]) -> None:
    name = next(argument for argument in arguments if argument.endswith(".csv"))
    (tmp_path / name).write_bytes(room_list("Diseño", "cp1252"))
    refused = aulario("room", "check", *arguments, cwd=tmp_path)
    assert refused.returncode == 1
    assert "save the file as XLSX or CSV UTF-8, or state its encoding with --encoding" in refused.stderr
    assert "  macintosh: DiseÒo\n" in refused.stderr
    command = refused.stderr.splitlines()[-1]
    assert command.count("--encoding") == 1
    pasted = aulario(*shlex.split(command)[1:], cwd=tmp_path)
    assert (pasted.returncode, "Diseño" in pasted.stdout) == (0, True), pasted.stderr


def test_command_refuses_an_unknown_name_even_for_unicode(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_bytes(room_list("Elm", "utf-8"))
    refused = aulario("room", "check", "a.csv", "--encoding", "hex", cwd=tmp_path)
    assert (refused.returncode, "unknown text encoding 'hex'" in refused.stderr) == (2, True)


@pytest.mark.parametrize(
    "name", ["import", "allocations", "room check", "term open", "up", "people erase", "chat person add"]
)
def test_every_command_that_reads_a_table_has_the_option(name: str) -> None:
    command: click.Command | None = cli
    for word in name.split():
        assert isinstance(command, click.Group)
        command = command.get_command(click.Context(command), word)
    assert command is not None
    assert "encoding" in [parameter.name for parameter in command.params]
