"""Take the pictures of the README and the manual: `make tool ARGS=screenshots`."""
