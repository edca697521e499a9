"""Delays and drops the TCP packets of its network namespace, also on a kernel without netem.

Usage: delay.py OWN_ADDRESS ROUND_TRIP_MS LOSS_PERCENT. It works until its standard input ends.
Rules route the packets of both directions into a TUN device, and this program writes them back.
"""
import collections
import fcntl
import os
import random
import select
import struct
import subprocess
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001
address = sys.argv[1]
one_way_seconds = float(sys.argv[2]) / 2000
loss = float(sys.argv[3]) / 100
SETTINGS = {
    "conf/slow/accept_local": "1",
    "conf/slow/forwarding": "1",
    "conf/fabric/forwarding": "1",
    # Linux does not forward a packet that it has already matched with a socket.
    "ip_early_demux": "0",
}
RULES = [
    f"priority 10 iif fabric to {address} ipproto tcp table 100",
    "priority 20 table local",
    "priority 30 iif lo ipproto tcp table 100",
]


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def relay(tun: int) -> None:
    queue = collections.deque()
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        readable, _, _ = select.select([tun, sys.stdin], [], [], timeout)
        if sys.stdin in readable:
            return
        if tun in readable:
            packet = os.read(tun, 65536)
            if random.random() >= loss:
                queue.append((time.monotonic() + one_way_seconds, packet))
        while queue and queue[0][0] <= time.monotonic():
            os.write(tun, queue.popleft()[1])


device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"slow", IFF_TUN_NO_PI))
for setting, value in SETTINGS.items():
    with open(f"/proc/sys/net/ipv4/{setting}", "w") as file:
        file.write(value)
ip("link set slow up txqueuelen 10000")
ip(f"route add 198.18.0.0/15 dev slow src {address} table 100")
for rule in RULES:
    ip(f"rule add {rule}")
ip("rule delete priority 0")
try:
    print("ready", flush=True)
    relay(device)
finally:
    ip("rule add priority 0 table local")
    for rule in RULES:
        ip(f"rule delete {rule}")
