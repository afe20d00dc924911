"""A pytest plugin that runs random tests with their own fixed seeds, or with those given as `--seeds 100-200`.

A test marked `@pytest.mark.seeds(1, 2)` runs once for each seed, which it or its fixtures receive as `seed`.
"""

import re
from argparse import ArgumentTypeError

SEED_COUNT_MAX = 100_000
"""pytest collects a test for each seed before it runs any, so a mistyped range could exhaust the memory."""


def parse_seeds(text: str) -> tuple[int, ...]:
    """Return the seeds of a text such as `3,17,100-200`, without repetitions. A range includes both of its ends."""
    seeds: dict[int, None] = {}
    for part in text.split(","):
        match = re.fullmatch(r"\s*([0-9]+)(?:-([0-9]+))?\s*", part)
        if match is None:
            raise ArgumentTypeError(f"invalid seeds {text!r}; use a number, a range or a list, such as 3,17,100-200")
        first, last = int(match[1]), int(match[2] or match[1])
        if first > last:
            raise ArgumentTypeError(f"the range {first}-{last} is empty; write {last}-{first}")
        if len(seeds) + last - first >= SEED_COUNT_MAX:
            raise ArgumentTypeError(f"too many seeds; use at most {SEED_COUNT_MAX} in one run")
        seeds |= dict.fromkeys(range(first, last + 1))
    return tuple(seeds)


def repeat_options(item):
    """Return the options without which pytest would not find this test again."""
    if item.config.getoption("seeds") and item.get_closest_marker("seeds"):
        return [f"--seeds={item.callspec.params['seed']}"]
    return []


def pytest_addoption(parser):
    parser.addoption(
        "--seeds", type=parse_seeds, help="Run only the tests marked `seeds`, with these seeds: 17, 100-200 or 3,17."
    )


def pytest_configure(config):
    config.addinivalue_line("markers", "seeds(*defaults): a random test that runs for each seed; see --seeds")


def pytest_generate_tests(metafunc):
    if marker := metafunc.definition.get_closest_marker("seeds"):
        # With this scope, the tests of a file can share a fixture that depends on the seed.
        metafunc.parametrize("seed", metafunc.config.getoption("seeds") or marker.args, scope="module")


def pytest_collection_modifyitems(config, items):
    if config.getoption("seeds"):
        config.hook.pytest_deselected(items=[item for item in items if not item.get_closest_marker("seeds")])
        items[:] = [item for item in items if item.get_closest_marker("seeds")]
