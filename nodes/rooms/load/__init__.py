"""Load generators for drills, reports and benchmarks."""
