"""Record the runs that labs show on machines that can't run them."""
