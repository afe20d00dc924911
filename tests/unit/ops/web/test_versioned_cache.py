from ops.web.views.versioned_cache import KEY_CHARS_MAX, NO_CACHE, VersionedCache


def built_keys(cache, keys):
    built = []
    for key in keys:
        assert cache.get(key, lambda key=key: built.append(key) or key.upper(), lambda _: 100) == key.upper()
    return built


def test_least_recently_used_values_are_dropped_beyond_the_limit():
    cache = VersionedCache(lambda: 1, bytes_max=250)
    assert built_keys(cache, "abacab") == ["a", "b", "c", "b"]


def test_long_key_counts_towards_the_limit():
    cache = VersionedCache(lambda: 1, bytes_max=250)
    assert len(built_keys(cache, ["a" * 200] * 2)) == 2


def test_overlong_key_is_not_kept_and_displaces_nothing():
    cache = VersionedCache(lambda: 1, bytes_max=2 * KEY_CHARS_MAX)
    key = "x" * KEY_CHARS_MAX
    assert built_keys(cache, ["a", key, key, "a"]) == ["a", key, key]


def test_new_version_drops_every_value_and_frees_its_space():
    versions = [1]
    cache = VersionedCache(lambda: versions[-1], bytes_max=250)
    built_keys(cache, "ab")
    versions.append(2)
    assert built_keys(cache, "abab") == ["a", "b"]


def test_no_cache_keeps_nothing():
    assert built_keys(NO_CACHE, "aa") == ["a", "a"]
