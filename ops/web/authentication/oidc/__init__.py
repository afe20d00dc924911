"""Internal: sign-in with OpenID Connect. Only `provider` imports Authlib, and is loaded only if `[web.oidc]` is set."""
