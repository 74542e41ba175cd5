collect_ignore_glob = ["*/*.py"]  # stored files of users
