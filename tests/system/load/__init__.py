"""The parts of load_test.py, which explains them."""
