"""Offers a service or asks for it, with the library that Home Assistant uses for mDNS.

mdns.py offer OWN_ADDRESS NAME
mdns.py ask OWN_ADDRESS NAME SECONDS
"""
import signal
import sys

from zeroconf import DNSQuestionType, ServiceInfo, Zeroconf

KIND = "_http._tcp.local."


def offer(zeroconf: Zeroconf, service: str, address: str) -> None:
    zeroconf.register_service(ServiceInfo(KIND, service, port=80, parsed_addresses=[address]))
    print("offered", flush=True)
    signal.pause()


def ask(zeroconf: Zeroconf, service: str, seconds: int) -> None:
    # QM asks for an answer by multicast.
    found = zeroconf.get_service_info(KIND, service, seconds * 1000, DNSQuestionType.QM)
    print(found.parsed_addresses()[0] if found else "nothing")


action, own_address, name, *limit = sys.argv[1:]
with Zeroconf(interfaces=[own_address]) as instance:
    if action == "offer":
        offer(instance, f"{name}.{KIND}", own_address)
    else:
        ask(instance, f"{name}.{KIND}", int(limit[0]))
