"""Free application states that a server has replaced."""

import gc

from es.replication.data_node import DataNode


class ReplacedStateCollector:
    """Run a full garbage collection after the node's state was rebuilt, as happens when a primary is deposed.

    Servers freeze long-lived objects (`nodes.process.loop.freeze_gc`), so a discarded state with a reference cycle
    would otherwise stay in memory.
    """

    def __init__(self, node: DataNode) -> None:
        self._node = node
        self._state = node.fold

    def on_turn(self) -> None:
        if self._state is not self._node.fold:
            self._state = self._node.fold
            gc.unfreeze()
            gc.collect()
