"""The routes that change allocations. Each returns only once its event can be read."""
