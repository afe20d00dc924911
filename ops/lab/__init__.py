"""Tools that run their own throwaway cluster: the demo, failure drills, the simulator and the performance report."""
