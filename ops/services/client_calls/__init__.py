"""The calls of the Python interface, which its worker process and the HTTP API both answer.

Arguments arrive as JSON values. Results are dicts with the fields of the classes in `aulario/_library/results.py`.
"""
