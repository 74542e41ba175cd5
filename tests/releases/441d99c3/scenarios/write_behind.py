"""A server that acknowledges a write at once, but saves its files only every 300 ms."""

import json
import os
import socket
import time
from pathlib import Path

from clusterlab import Faults, Put
from clusterlab.programs import Program

SAVE_EVERY_S = 0.3


def serve(host):
    values = {name: Path(name).read_text() for name in os.listdir(".")}
    listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    listener.bind((host, 7000))
    saved_at, answers = time.monotonic(), {}
    while True:
        request, sender = listener.recvfrom(1000)
        if time.monotonic() - saved_at > SAVE_EVERY_S:
            saved_at = time.monotonic()
            for key, value in values.items():
                Path(key).write_text(value)
        key, *value = json.loads(request)
        if sender not in answers:  # the network may duplicate a request
            answers[sender] = values.update({key: value[0]}) if value else values.get(key)
        listener.sendto(json.dumps(answers[sender]).encode(), sender)


class WriteBehind(Program):
    def run(self):
        serve(self.id)

    def request(self, server, operation):
        words = [operation.key, operation.value] if isinstance(operation, Put) else [operation.key]
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
            connection.settimeout(0.1)
            connection.sendto(json.dumps(words).encode(), (server, 7000))
            return json.loads(connection.recv(1000))


MODEL = WriteBehind.model(1, clients=1, faults=Faults(fault_phase_ms=1000))
