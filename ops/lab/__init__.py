"""Tools that run their own throwaway cluster: the tour, the demo, failure drills, the simulator and the report."""
