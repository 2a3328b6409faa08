"""Import of prices and carbon intensities of energy."""
