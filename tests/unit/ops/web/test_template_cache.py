"""Compiled templates are reused only if they are current, intact and private."""

import os
import shutil

import pytest
from jinja2 import DictLoader, Environment

from ops.web import template_cache
from ops.web.template_cache import TemplateCache

OTHER_USER = 12345


class CountingEnvironment(Environment):
    compiled_count = 0

    def compile(self, *arguments, **options):
        self.compiled_count += 1
        return super().compile(*arguments, **options)


def start(directory, source="{{ name }}", **options):
    """Render a template as a new process would. Return the text, and whether the template was compiled."""
    cache = TemplateCache(directory, options)
    environment = CountingEnvironment(loader=DictLoader({"page": source}), bytecode_cache=cache, **options)
    return environment.get_template("page").render(name="<b>"), bool(environment.compiled_count)


@pytest.fixture
def file(tmp_path):
    """The only file of a filled cache."""
    assert start(tmp_path) == ("<b>", True)
    [path] = tmp_path.glob("cache/*/*")
    return path


@pytest.mark.parametrize("umask", [0o000, 0o077])
def test_second_start_compiles_nothing(tmp_path, umask):
    former_umask = os.umask(umask)
    try:
        assert [start(tmp_path), start(tmp_path)] == [("<b>", True), ("<b>", False)]
    finally:
        os.umask(former_umask)


@pytest.mark.usefixtures("file")
def test_edited_template_is_compiled_once(tmp_path):
    assert [start(tmp_path, "edited"), start(tmp_path, "edited")] == [("edited", True), ("edited", False)]


@pytest.mark.usefixtures("file")
def test_other_options_do_not_get_the_earlier_code(tmp_path):
    assert start(tmp_path, autoescape=True) == ("&lt;b&gt;", True)


@pytest.mark.parametrize("owner", [template_cache, template_cache.metadata], ids=["Aulario", "Jinja"])
def test_new_version_replaces_the_cache(tmp_path, file, monkeypatch, owner):
    monkeypatch.setattr(owner, "version", lambda *_: "99.0")
    assert [start(tmp_path), start(tmp_path)] == [("<b>", True), ("<b>", False)]
    assert not file.parent.exists()


@pytest.mark.parametrize("mode", [0o720, 0o702])
def test_folder_that_others_can_write_is_neither_read_nor_written(tmp_path, file, mode):
    file.parent.chmod(mode)
    assert start(tmp_path) == ("<b>", True)
    file.unlink()
    start(tmp_path)
    assert not file.exists()


@pytest.mark.usefixtures("file")
def test_cache_of_another_user_is_not_read(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: OTHER_USER)
    assert start(tmp_path) == ("<b>", True)


def test_link_in_place_of_the_folder_is_not_followed(tmp_path, file):
    file.parent.symlink_to(file.parent.rename(tmp_path / "elsewhere"))
    assert start(tmp_path) == ("<b>", True)


@pytest.mark.parametrize("damage", ["empty", "cut short", "altered", "writable"])
def test_unusable_file_is_replaced(tmp_path, file, damage):
    content = file.read_bytes()
    if damage == "writable":
        file.chmod(0o666)
    else:
        damaged = {"empty": b"", "cut short": content[:50], "altered": content.replace(b"name", b"game")}
        file.write_bytes(damaged[damage])
    assert [start(tmp_path), start(tmp_path)] == [("<b>", True), ("<b>", False)]


@pytest.mark.usefixtures("file")
def test_templates_work_if_the_cache_cannot_be_created(tmp_path):
    shutil.rmtree(tmp_path / "cache")
    (tmp_path / "cache").touch()
    assert start(tmp_path) == ("<b>", True)
