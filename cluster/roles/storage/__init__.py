"""Storage array: the role that holds volumes and decides which host may write them."""
