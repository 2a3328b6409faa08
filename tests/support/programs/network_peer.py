"""Program for VMs that echoes on some ports, and uses the network on request.

    network_peer.py            serves, and takes requests at the socket ``requests`` in its folder
    network_peer.py REQUEST    carries out one request

A request is the JSON of a function's name with its arguments.
"""

import asyncio
import json
import socket
import sys
import time
from collections import Counter
from contextlib import suppress

PORTS = (80, 443, 5432, 8000, 8080)
COUNTING_PORT, SINK_PORT = 9000, 9001

_PATIENT_S, _SHORT_S, _AGAIN_S = 10.0, 0.3, 0.2
_held = {}
_counted = Counter()


async def _exchange(opened, text, within_s):
    """Return whether an echo comes; datagrams are repeated."""
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        async with asyncio.timeout(within_s):
            while True:
                await loop.sock_sendall(opened, text)
                wait_s = None if opened.type == socket.SOCK_STREAM else _AGAIN_S
                with suppress(TimeoutError):
                    return bool(await asyncio.wait_for(loop.sock_recv(opened, 999), wait_s))
    return False


async def reaches(target, expected, hold, source_port):
    """Try a new exchange, or go on with one that is held. An ``expected`` one gets more time."""
    vm, protocol, port = key = tuple(target)
    within_s = _PATIENT_S if expected else _SHORT_S
    opened = _held.get(key) if hold else None
    if opened is None:
        kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
        opened = socket.socket(type=kind, proto=socket.IPPROTO_ICMP if protocol == "icmp" else 0)
        opened.setblocking(False)
        try:
            address = socket.gethostbyname(vm), port
            if protocol == "tcp":
                connecting = asyncio.get_running_loop().sock_connect(opened, address)
                await asyncio.wait_for(connecting, within_s)
            else:
                opened.bind(("", source_port))
                opened.connect(address)
        except OSError:
            opened.close()
            return False
    answered = await _exchange(opened, b"\x08" + bytes(7), within_s)  # an echo request of ICMP
    if hold:
        _held[key] = opened
    else:
        opened.close()
    return answered


async def reach_all(attempts):
    return await asyncio.gather(*(reaches(*attempt) for attempt in attempts))


async def send(vm, label, count):
    """Send datagrams that get no answer."""
    with socket.socket(type=socket.SOCK_DGRAM) as opened:
        for _ in range(count):
            opened.sendto(label.encode(), (vm, COUNTING_PORT))
            await asyncio.sleep(0.001)


async def counted(label):
    return _counted[label]


async def transfer(vm, size):
    """Return the seconds until ``vm`` has received so many bytes."""
    began_s = time.monotonic()
    reader, writer = await asyncio.open_connection(vm, SINK_PORT)
    writer.write(bytes(size))
    writer.write_eof()
    await reader.read()
    writer.close()
    return time.monotonic() - began_s


async def _carry_out(request):
    name, *arguments = json.loads(request)
    functions = {it.__name__: it for it in (reach_all, send, counted, transfer)}
    return json.dumps(await functions[name](*arguments))


class _Datagrams(asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self._transport = transport

    def datagram_received(self, data, sender):
        if self._transport.get_extra_info("sockname")[1] == COUNTING_PORT:
            _counted[data.decode()] += 1
        else:
            self._transport.sendto(data, sender)


async def _echo(reader, writer):
    with suppress(OSError):
        while data := await reader.read(1 << 16):
            if writer.get_extra_info("sockname")[1] != SINK_PORT:
                writer.write(data)
    writer.close()


async def _answer(reader, writer):
    writer.write((await _carry_out(await reader.readline())).encode())
    writer.close()


async def _serve():
    await asyncio.start_unix_server(_answer, "requests")
    for port in (*PORTS, COUNTING_PORT, SINK_PORT):
        await asyncio.get_running_loop().create_datagram_endpoint(_Datagrams, ("0.0.0.0", port))
        await asyncio.start_server(_echo, "0.0.0.0", port)
    await asyncio.Event().wait()


if __name__ == "__main__":
    print(asyncio.run(_carry_out(sys.argv[1]) if sys.argv[1:] else _serve()))
