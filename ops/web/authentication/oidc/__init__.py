"""Sign-in with OpenID Connect.

Only `provider` and `authlib_client` import Authlib, and they are loaded only if `[web.oidc]` is set.
"""
