"""The performance report (A19, CP7): run a load, collect request timings, and summarize them."""
