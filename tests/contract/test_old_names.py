"""Renamed classes, functions, methods and arguments still work under their old names."""

import pickle
from abc import ABC, abstractmethod
from importlib import import_module
from pkgutil import resolve_name
from types import ModuleType

import pytest

from es.compat.aliases import bind_old_names
from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication.clock_reading import ClockReading
from es.replication.messages import Heartbeat
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.mutants import Mutant, apply_mutant
from tests.contract.compat_tables import MOVED, RENAMED, SPLIT


def test_every_old_name_refers_to_the_renamed_definition() -> None:
    for path, names in RENAMED.items():
        module = import_module(path)
        assert module.__name__ == path
        for old, new in names.items():
            if "(" in old:
                continue  # test_released_interface.py checks the arguments
            owner = old[: old.find(".") + 1]
            by_old_name = resolve_name(f"{path}:{old}")
            by_new_name = resolve_name(new if ":" in new else f"{path}:{owner}{new}")
            assert by_new_name in (by_old_name, getattr(by_old_name, "__wrapped__", None)), f"{path}:{old}"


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
    assert corrected is base.apply_room_moves


def test_kernel_calls_a_subclass_that_overrides_a_renamed_method() -> None:
    class MuteReplica(Replica):
        def speaks(self, now):
            return False

    def first_effects(replica_class):
        now = ClockReading(1, 1)
        return replica_class(MemoryLog(NodeIdentity("cluster", "a", "disk")), [], Timing(), now).tick(now)

    assert [type(effect.message) for effect in first_effects(Replica)] == [Heartbeat]
    assert first_effects(MuteReplica) == []


def test_mutant_replaces_a_renamed_method_under_both_names() -> None:
    original = Replica.may_send_heartbeats

    def never(self, now):
        return False

    with apply_mutant(Mutant("R9", "sends no heartbeats", ((Replica, "speaks", never),))):
        assert Replica.may_send_heartbeats is Replica.speaks is never
    assert Replica.may_send_heartbeats is Replica.speaks is original


def module_with(entries, **definitions):
    module = ModuleType("example")
    vars(module).update(definitions)
    bind_old_names(module, entries)
    return module


@pytest.fixture
def greeter():
    class Greeter(ABC):
        def greet(self):
            return f"{self.salutation()}, {self.recipient}"

        def salutation(self):
            return "hello"

        @property
        @abstractmethod
        def recipient(self): ...

    class WorldGreeter(Greeter):  # exists before the old names are bound
        @property
        def recipient(self):
            return "world"

    return module_with({"Greeter.said": "salutation", "Greeter.whom": "recipient"}, Greeter=Greeter, World=WorldGreeter)


def test_old_method_name_reaches_an_override_under_the_new_name(greeter) -> None:
    class Formal(greeter.World):
        def salutation(self):
            return "good day"

    assert (greeter.World().whom, greeter.World().said(), Formal().said()) == ("world", "hello", "good day")


def test_override_under_the_old_name_is_called_and_can_call_super(greeter) -> None:
    class Loud(greeter.Greeter):
        whom = "all"

        def said(self):
            return super().said().upper()

    assert Loud().greet() == "HELLO, all"


def test_mixin_overrides_a_method_under_the_old_name(greeter) -> None:
    class Twice:
        def said(self):
            return super().said() * 2

    class Greeter(Twice, greeter.World):
        pass

    assert Greeter().greet() == "hellohello, world"


def test_only_the_old_function_name_is_wrapped_for_an_old_argument() -> None:
    def subtract(minuend, subtrahend):
        return minuend - subtrahend

    module = module_with({"less(b)": "subtrahend", "less(a)": "minuend", "less": "subtract"}, subtract=subtract)
    assert (module.less(b=1, a=5), module.less(5, 1)) == (4, 4)
    assert module.subtract is subtract


def test_name_that_moved_to_another_module_is_imported_from_there() -> None:
    module = module_with({"load": "pickle:loads"})
    assert module.load is pickle.loads
    assert not hasattr(module, "dump")
