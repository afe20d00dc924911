"""Manage a cluster on this host: its directory, keys, processes and status."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

if not TYPE_CHECKING:  # new code imports from ops.cluster.launcher
    _LEGACY_NAMES: Final = {
        "FACULTIES",
        "INITIALISED_WITHIN_S",
        "READY_WITHIN_S",
        "RunningCluster",
        "interrupt_on_signals",
        "running_cluster",
        "undisturbed",
    }

    def __getattr__(name: str) -> Any:
        """Resolve the names that `ops.cluster` exported before it became a package."""
        if name not in _LEGACY_NAMES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ops.cluster import launcher

        return getattr(launcher, name)
