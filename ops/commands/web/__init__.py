"""Commands to serve the web interface and manage its tokens, sign-in and mail."""
