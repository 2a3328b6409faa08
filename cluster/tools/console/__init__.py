"""Console: a page that shows a datacenter live, and recorded runs."""
