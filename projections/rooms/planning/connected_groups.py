"""Find the connected components of members that share keys."""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Mapping


def connected_groups[Member](keys_by_member: Mapping[Member, Collection[Hashable]]) -> Iterator[list[Member]]:
    """Yield the groups of members that common keys connect."""
    members_by_key = defaultdict[Hashable, list[Member]](list)
    seen = set[Member]()
    for member, keys in keys_by_member.items():
        for key in keys:
            members_by_key[key].append(member)
    for first in keys_by_member:
        if first in seen:
            continue
        group = [first]
        seen.add(first)
        for member in group:  # it grows during the loop
            for key in keys_by_member[member]:
                others = [other for other in members_by_key.pop(key, ()) if other not in seen]
                seen.update(others)
                group += others
        yield group
