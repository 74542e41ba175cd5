"""Calls that reach a socket through its file descriptor."""

import asyncio
import fcntl
import os
import socket
import stat
import struct
import termios
from array import array
from pathlib import Path

from tests.programs.calls.support import outcome, pair, udp, wait_until


def case_binary_files():
    a, b = pair()
    with open(a.fileno(), "wb", closefd=False) as out, os.fdopen(b.detach(), "rb") as file:
        out.write(b"one\ntwo")
        out.flush()
        a.shutdown(socket.SHUT_WR)
        errors = [outcome(file.write, b""), outcome(out.read), outcome(file.seek, 0)]
        return file.readline(), file.read(), file.seekable(), file.isatty(), errors


def case_text_files():
    a, b = pair()
    with open(a.detach(), "w", 1, "utf-8") as out, open(b.detach(), encoding="utf-8") as file:
        out.write("één\n")
        line = file.readline()
        out.close()
        return line, file.read(), outcome(out.fileno)


def case_unbuffered_files():
    a, b = pair()
    b.setblocking(False)
    with open(b.fileno(), "r+b", 0, closefd=False) as file:
        seen = [file.read(1), file.write(b"x"), a.recv(1), a.send(b"y"), wait_until(b)]
        seen += [file.read(9), file.fileno() == b.fileno(), file.readable(), file.writable()]
    modes = [outcome(open, b.fileno(), mode, closefd=False) for mode in ("r+b", "q", "rbt")]
    return seen, modes, b.send(b"still open")


def case_vectors():
    a, b = pair()
    buffers = [bytearray(2), bytearray(3)]
    seen = [os.writev(a.fileno(), [b"ab", memoryview(b"c")]), os.readv(b.fileno(), buffers)]
    seen += [list(map(bytes, buffers)), a.send(b"xyz"), b.recvmsg_into(buffers), buffers]
    if hasattr(os, "readinto"):
        seen += [a.send(b"r"), os.readinto(b.fileno(), buffers[0])]
    return seen


def case_calls_that_need_a_position():
    a, _ = pair()
    fd = a.fileno()
    return outcome(os.lseek, fd, 0, 0), outcome(os.pread, fd, 1, 0), outcome(os.pwrite, fd, b"x", 0)


def case_status():
    a, _ = pair()
    modes = os.fstat(a.fileno()).st_mode, os.stat(a.fileno()).st_mode
    return list(map(stat.S_ISSOCK, modes)), os.isatty(a.fileno()), a.get_inheritable()


def case_the_blocking_flag():
    a, _b = pair()
    fd, seen = a.fileno(), []
    for timeout in (0, 5, None):
        a.settimeout(timeout)
        seen.append((os.get_blocking(fd), fcntl.fcntl(a, fcntl.F_GETFL) & os.O_NONBLOCK))
    os.set_blocking(fd, False)
    seen += [outcome(a.recv, 1), outcome(os.read, fd, 1), a.getblocking()]
    os.set_blocking(fd, True)
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_NONBLOCK)
    with socket.socket(fileno=os.dup(fd)) as copy:
        return [*seen, outcome(a.recv, 1), outcome(copy.recv, 1)]


def case_unread_bytes():
    (a, b), u, count = pair(), udp(), array("i", [0])
    a.send(b"abc")
    u.sendto(b"four", u.getsockname())
    wait_until(b)
    wait_until(u)
    fcntl.ioctl(u, termios.FIONREAD, count)
    return struct.unpack("i", fcntl.ioctl(b.fileno(), termios.FIONREAD, bytes(4))), count[0]


def case_duplicates():
    (a, b), (c, d) = pair(), pair()
    high = fcntl.fcntl(a, fcntl.F_DUPFD, 100)
    os.dup2(a.fileno(), c.fileno())  # closes the second connection
    a.close()
    seen = [d.recv(1), os.write(high, b"1"), b.recv(1), c.send(b"2"), b.recv(1)]
    with Path("file").open("wb") as file:
        os.dup2(file.fileno(), c.fileno())
    os.write(c.fileno(), b"to the file")
    os.closerange(high, high + 1)
    os.close(c.detach())
    return [*seen, b.recv(1), Path("file").read_bytes(), outcome(os.write, high, b"x")]


def case_wrapping_descriptors():
    a, b = pair()
    with socket.fromfd(a.fileno(), a.family, a.type) as copy, Path(os.devnull).open() as file:
        seen = [copy.send(b"x"), b.recv(1), outcome(socket.socket, fileno=file.fileno())]
    return [*seen, outcome(socket.socket, fileno=150), outcome(socket.socket, fileno=-1)]


def case_sendfile():
    a, b = pair()
    Path("file").write_bytes(b"0123456789")
    with Path("file").open("rb") as file:
        seen = [os.sendfile(a.fileno(), file.fileno(), at, 3) for at in (2, None, 9, 10)]
        seen += [file.tell(), a.sendfile(file, 5)]
    a.close()
    return seen, b.recv(99, socket.MSG_WAITALL)


async def case_asyncio_sendfile():
    a, b = pair()
    a.setblocking(False)
    Path("file").write_bytes(b"contents")
    with Path("file").open("rb") as file:
        return await asyncio.get_running_loop().sock_sendfile(a, file, fallback=False), b.recv(9)


async def case_asyncio_pipe_on_a_socket():
    (a, b), reader = pair(), asyncio.StreamReader()
    with open(b.detach(), "rb", 0) as file:
        protocol = asyncio.StreamReaderProtocol(reader)
        await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, file)
        a.send(b"data")
        a.close()
        return await reader.read()
