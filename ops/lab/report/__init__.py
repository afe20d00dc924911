"""The performance report: run a load, collect request timings, and summarize them."""
