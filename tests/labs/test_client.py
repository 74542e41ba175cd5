from pathlib import Path

from tools.labs.client import client_of


def test_a_kernel_needs_no_reserved_port_and_removes_its_sockets():
    client = client_of()
    with client.setup_kernel():
        prefix = Path(client.km.ip)
        assert any(path.is_socket() for path in prefix.parent.glob(f"{prefix.name}-*"))
    assert not [*prefix.parent.glob(f"{prefix.name}-*")]
