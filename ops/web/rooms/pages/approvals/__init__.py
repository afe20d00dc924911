"""The pages on which requesters ask for rooms, and coordinators answer."""
