"""Commands that request, change, explain and release one booking."""
