"""The installed package, which provides the `aulario` command.

In a wheel it also contains `es`, `projections`, `nodes`, `ops` and `grafana`. `aulario.pth` makes them importable under
those names unless another installed package already uses the name.
"""
