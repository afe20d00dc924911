"""Renamed classes are still imported and unpickled by their old names."""

from __future__ import annotations

import pickle
from importlib import import_module

from es.moved_modules import MOVED, RENAMED, SPLIT


def test_every_old_name_refers_to_the_renamed_class() -> None:
    for path, names in RENAMED.items():
        module = import_module(path)
        assert module.__name__ == path
        for old, new in names.items():
            assert getattr(module, old) is getattr(module, new), f"{path}:{old}"


def test_moved_module_tables_never_map_to_another_old_path() -> None:
    targets = {*MOVED.values(), *RENAMED, *(part for parts in SPLIT.values() for part in parts)}
    assert not targets & MOVED.keys()


def test_a_class_is_unpickled_by_its_old_name_whether_or_not_its_module_moved() -> None:
    from es.log.base import LogHead
    from projections.rooms.history.store import RequestHistory

    assert pickle.loads(b"ces.log.base\nHead\n.") is LogHead
    assert pickle.loads(b"cprojections.rooms.chronicle\nChronicle\n.") is RequestHistory


def test_old_module_path_still_exports_definitions_that_moved_elsewhere() -> None:
    from nodes.rooms.lists.wishes import Wish
    from projections.rooms.inventory import corrected
    from projections.rooms.planning.preview import ImportedRequest
    from projections.rooms.policies import base

    assert Wish is ImportedRequest
    assert corrected is base.corrected
