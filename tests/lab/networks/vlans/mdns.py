"""Offers a service or asks for it, with the library that Home Assistant uses for mDNS.

mdns.py offer|ask OWN_ADDRESS NAME
"""
import signal
import sys

from zeroconf import DNSQuestionType, ServiceInfo, Zeroconf

KIND = "_http._tcp.local."


def offer(zeroconf: Zeroconf, service: str, address: str) -> None:
    zeroconf.register_service(ServiceInfo(KIND, service, port=80, parsed_addresses=[address]))
    print("offered", flush=True)
    signal.pause()


def ask(zeroconf: Zeroconf, service: str) -> None:
    # QM asks for an answer by multicast.
    found = zeroconf.get_service_info(KIND, service, 5000, DNSQuestionType.QM)
    print(found.parsed_addresses()[0] if found else "nothing")


action, own_address, name = sys.argv[1:]
with Zeroconf(interfaces=[own_address]) as instance:
    if action == "offer":
        offer(instance, f"{name}.{KIND}", own_address)
    else:
        ask(instance, f"{name}.{KIND}")
