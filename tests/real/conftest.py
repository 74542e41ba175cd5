"""Start real servers with a user's settings around them, none of which may take effect.

None of it may reach them, and no file of that user may change.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

SETTINGS = {
    "ETCD_NAME": "mine",
    "ETCD_LISTEN_CLIENT_URLS": "mine",
    "HAPROXY_LOCALPEER": "mine",
    "LANG": "xx_XX.nonsense",
    "LC_ALL": "xx_XX.nonsense",
    "PATRONI_NAME": "mine",
    "PATRONI_SCOPE": "mine",
    "PATRONI_SUPERUSER_USERNAME": "mine",
    "PGDATABASE": "mine",
    "PGHOSTADDR": "mine",
    "PGOPTIONS": "-c default_transaction_read_only=on",
    "PGSERVICE": "mine",
    "PGSSLMODE": "verify-full",
    "REDISCLI_AUTH": "mine",
    "TZ": "Nowhere/Nothing",
    "http_proxy": "http://mine.invalid:1",
}
FOLDERS = ("ETCD_DATA_DIR", "HOME", "PATRONI_POSTGRESQL_DATA_DIR", "PGDATA")


@pytest.fixture(scope="module", autouse=True)
def user_environment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Set misleading variables, and check that the files in the home folder stay as they are."""
    home = tmp_path_factory.mktemp("home")
    (home / "PG_VERSION").write_text("15\n")
    with pytest.MonkeyPatch.context() as shell:
        for name, value in (SETTINGS | dict.fromkeys(FOLDERS, str(home))).items():
            shell.setenv(name, value)
        yield home
    assert {file.name: file.read_text() for file in home.iterdir()} == {"PG_VERSION": "15\n"}
