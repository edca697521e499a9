/** When a VM asks the LAN and looks for writers of its images, and which answers count. */
import { inputs, outputs } from "../../../../../src/contract/resources/microVm";
import { makeOwnershipRecord, ownershipRecordPrefix } from "../../../../../src/base/ownership";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { refuseVmConflicts } from "../../../../../src/provider/resources/vm/beforeStart";
import { vm } from "../../../../grpc/inputs";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

const IP = "198.18.0.90";
const MAC = "02:00:00:00:00:90";
const USED = `used\t${IP}\t52:54:00:00:00:01`;
const urn = (stack: string): string => `urn:pulumi:${stack}::p::microvm:index:MicroVm::kc1`;
const wanted = (more: object = {}) =>
  inputs.parse({ ...vm, host: "h", address: IP, mac: MAC, ...more });

function state(running: boolean, more: object = {}) {
  const { runner, toplevel } = wanted();
  const rest = { restart: "", stale: false, autostart: true, guestHostKey: "", ownership: "owned" };
  const started = { booted: running ? runner : "", address: running ? IP : "" };
  return outputs.parse({ runner, toplevel, running, ...started, ...rest, ...more });
}

function hostWith(answer: string[], lines: string[] = []) {
  const facts = parseHostFacts("hv1", [...healthyFacts(), ...lines], 0);
  const warning = jest.fn();
  const context = contextOf(urn("lab"), { warning });
  const host = context.pool.get("h");
  const ask = jest.spyOn(host, "ask").mockResolvedValue(answer);
  jest.spyOn(host, "readAgain").mockResolvedValue(facts);
  type Found = ReturnType<typeof state>;
  const check = (more: object = {}, observed?: Found, recorded?: Found): Promise<void> =>
    refuseVmConflicts(context, facts, wanted(more), observed, recorded);
  return { ask, warning, check };
}

test("a new, a stopped and a readdressed VM are refused, and share one run", async () => {
  const { ask, check } = hostWith([USED]);
  const readdressed = state(true, { address: "198.18.0.91", booted: "other" });
  await Promise.all(
    [undefined, state(false), readdressed].map((observed) =>
      expect(check({}, observed)).rejects.toThrow(`kc1: its ip ${IP} is already in use by another`),
    ),
  );
  expect(ask).toHaveBeenCalledTimes(1);
});

test("a VM that has the address, that stays stopped, or that is renamed does not ask", async () => {
  const { ask, check } = hostWith([USED]);
  await check({}, state(true));
  await check({ restart: "1" }, state(true));
  await check({ running: false });
  await check({}, state(false, { status: "renaming" }), state(true));
  await check({ addressCheck: "off" });
  expect(ask).not.toHaveBeenCalled();
});

test("the way out for proxy ARP only warns", async () => {
  const { warning, check } = hostWith([USED]);
  await expect(check()).rejects.toThrow("hypervisors.h.checks.address: warn");
  await check({ addressCheck: "warn" });
  expect(warning).toHaveBeenCalledWith(urn("lab"), expect.stringContaining("already in use"));
});

test("a running VM of this stack does not count, but one of another stack does", async () => {
  const of = (stack: string): string[] => [
    "link\tkc2/current\t/nix/store/runner",
    "active\tmicrovm@kc2.service\tactive",
    `record\tvms\tkc2\t${makeOwnershipRecord(urn(stack), { address: IP })}`,
  ];
  await hostWith([USED], of("lab")).check();
  await expect(hostWith([USED], of("prod")).check()).rejects.toThrow("already in use");
});

test("a device with the MAC is refused if it answers, and is a warning otherwise", async () => {
  await expect(hostWith([`used\t198.18.0.7\t${MAC}`]).check()).rejects.toThrow(
    `its mac ${MAC} is already in use by another device, which has the address 198.18.0.7`,
  );
  const { warning, check } = hostWith([`learned\t${MAC}\teno1`]);
  await check();
  expect(warning).toHaveBeenCalledWith(urn("lab"), expect.stringContaining("the port eno1"));
});

test("a stopped VM does not start while a program writes to its image", async () => {
  const record = `${ownershipRecordPrefix(urn("lab"), { image: "/srv/a.img" })}ready"}`;
  const { check } = hostWith(
    ["writer\t/srv/a.img\t/dev/loop3"],
    [`record\tvolumes\tkc1.var\t${record}`],
  );
  await expect(check({}, state(false))).rejects.toThrow("/dev/loop3 has its image /srv/a.img open");
});
