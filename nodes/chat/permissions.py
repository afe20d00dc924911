"""Authorization table: the requests that each kind of principal may send to each socket
(nodes.transport.authorization).
"""

from typing import Final

from nodes.chat.principals import ADVERTISER, CENSOR, KINDS, LOCK, PERSONS, STORE, USER
from nodes.chat.wire import (
    Copy,
    Follow,
    Hold,
    Lock,
    Login,
    Logout,
    Lookup,
    Publish,
    Read,
    Recent,
    Register,
    Renew,
    ShowGroup,
    ShowUser,
    Store,
    Unfollow,
    Unlock,
)
from nodes.transport.authorization import NOTHING, REQUESTS, RolePermissions
from nodes.transport.listener_names import HEARTBEATS
from projections.chat.group_membership import (
    BeginEpoch,
    Confirm,
    CreateGroup,
    CreateUser,
    DestroyGroup,
    DestroyUser,
    Join,
    Leave,
)

LOCKS: Final = "locks"
STORES: Final = "stores"
BINDER: Final = "binder"
"""Names of the auxiliary services' listening sockets. The manager's is REQUESTS."""

_LOCK_REQUESTS: Final = (Lock, Hold, Unlock)
_CLIENT_LOOKUPS: Final = dict.fromkeys((*PERSONS, "operator", "auditor"), (Lookup,))

ROLES: Final[RolePermissions] = RolePermissions(
    KINDS,
    {
        REQUESTS: {
            USER: (Login, Renew, Logout, Publish, ShowGroup),
            CENSOR: (Follow, Renew, Unfollow),
            ADVERTISER: (Publish,),
            "operator": (CreateGroup, DestroyGroup, CreateUser, DestroyUser, Join, Leave, ShowGroup, ShowUser),
            "auditor": (ShowGroup, ShowUser),
            LOCK: (BeginEpoch, Confirm),
        },
        HEARTBEATS: dict.fromkeys(("server", "operator", "auditor"), NOTHING),
        LOCKS: {USER: _LOCK_REQUESTS, ADVERTISER: _LOCK_REQUESTS},
        STORES: {
            USER: (Store,),
            ADVERTISER: (Store,),
            "operator": (Read,),
            "auditor": (Read,),
            STORE: (Copy,),
            "server": (Recent,),
        },
        BINDER: {**_CLIENT_LOOKUPS, "server": (Register,), LOCK: (Register,), STORE: (Register,)},
    },
)
