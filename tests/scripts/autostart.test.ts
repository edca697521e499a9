/** At the boot of a host, an old VM stays off, and does not lock its successor out. */
import * as fs from "node:fs";
import { ownershipRecordPrefix } from "../../src/base/ownership";
import { urn, vm } from "./operations";
import { Sandbox } from "./sandbox";

const ADDRESS = "198.18.0.21";
const GATEWAY = "198.18.0.1";
const MARK = "state/autostart/kc1";
const BANNER = "microvms/kc1/etc/pulumi-microvm/generation";

/** What has the VM's address. `sshd`: its banner. */
interface Device {
  ping?: boolean;
  sshd?: string;
}

const guest = (generation: number): Device => ({ ping: true, sshd: `generation ${generation}` });
const GUEST_WITHOUT_BANNER = { ping: true, sshd: "" };
const PRINTER = { ping: true };
const PROXY_ARP = {};

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  box.stub("sleep", 'echo >>"$BOX/pauses"');
  putOnLan(undefined);
});
afterEach(() => box.remove());

const read = (path: string): string =>
  fs.existsSync(box.path(path)) ? fs.readFileSync(box.path(path), "utf8") : "";

/** A condition of the shell: the script has paused so often. */
const afterPauses = (count: number): string =>
  `[ "$(cat "$BOX/pauses" 2>/dev/null | wc -l)" -ge ${count} ]`;

/** `late`: after how many pauses the cable has a link, the switch forwards, and the sshd runs. */
function putOnLan(device: Device | undefined, late = { link: 0, lan: 0, sshd: 0 }): void {
  const isUp = afterPauses(Math.max(late.link, late.lan));
  const answering = device === undefined ? GATEWAY : `${GATEWAY} | ${ADDRESS}`;
  box.stub(
    "ip",
    `echo "$*" >>"$BOX/ip"
case "$*" in
  '-4 route show default') [ -e "$BOX/no-gateway" ] || echo 'default via ${GATEWAY} dev br0' ;;
  '-o route get '*) echo "$4 dev br0 src 198.18.0.11" ;;
  '-o link show '*) ${afterPauses(late.link)} || echo '3: br0: <NO-CARRIER,UP>' ;;
  'neighbour show '*)
    case $4 in ${answering}) ${isUp} && echo "$4 lladdr 02:00:00:00:00:21" ;; esac ;;
esac`,
  );
  box.stub("ping", `${device?.ping === true} && ${isUp}`);
  box.stub(
    "ssh",
    `if ${device?.sshd !== undefined} && ${afterPauses(late.sshd)}; then
  printf '%s\\n' '${device?.sshd ?? ""}' 'user@host: Permission denied (publickey).' >&2
else
  echo 'ssh: connect to host port 22: Connection refused' >&2
fi
exit 255`,
  );
}

/** Installs and starts kc1, as `up` does. `more`: further fields of its record. */
function up(generation: number, more: Record<string, string | object> = {}): void {
  fs.mkdirSync(box.path("state/volumes"), { recursive: true });
  const identity = generation === 0 ? {} : { vmId: "ab12", generation };
  fs.writeFileSync(box.path("state/volumes/kc1.var.json"), JSON.stringify(identity));
  const fields = { running: true, restart: "", address: ADDRESS, ...more };
  const record = ownershipRecordPrefix(urn("lab", "kc1"), fields);
  expect(box.run("microvm-apply", vm({ record, known: "yes" }))).toMatchObject({ code: 0 });
}

/** Boots the host. Returns whether kc1 runs. */
function boot(): boolean {
  const unit = box.path("units/microvm@kc1.service");
  for (const file of [unit, box.path("pauses")]) fs.rmSync(file, { force: true });
  box.ask(["autostart"]);
  return fs.existsSync(unit);
}

test.each([
  ["its successor", 0, guest(1), false],
  ["the successor of a second recovery", 1, guest(2), false],
  ["a successor of the generation 10", 9, guest(10), false],
  ["a successor that drops ping", 1, { sshd: "generation 2" }, false],
  ["a VM of the same generation", 1, guest(1), false],
  ["a VM of an earlier release", 0, GUEST_WITHOUT_BANNER, false],
  ["a device without sshd", 2, PRINTER, false],
  ["its predecessor", 2, guest(1), true],
  ["its predecessor of an earlier release", 1, GUEST_WITHOUT_BANNER, true],
  ["a guest that tells nonsense", 1, { ping: true, sshd: "generation 2; reboot" }, true],
  ["a router with proxy ARP", 0, PROXY_ARP, true],
])("%s has the address of a VM of the generation %i", (_, generation, device, starts) => {
  up(generation);
  putOnLan(device);
  expect(boot()).toBe(starts);
  expect(read("journal").includes(`kc1: another machine has its address ${ADDRESS}`)).toBe(!starts);
});

test("a VM whose address is free starts without a pause", () => {
  up(0);
  expect([boot(), read("pauses")]).toEqual([true, ""]);
});

test("an old VM stays off while its successor is down, until an up starts it", () => {
  up(0);
  putOnLan(guest(1));
  expect(boot()).toBe(false);
  putOnLan(undefined);
  expect(boot()).toBe(false);
  expect(box.ask(["probe", "read"])).toMatch(/^held-back\tkc1$/m);

  up(2);
  expect(box.ask(["probe", "read"])).toMatch(/^autostart\tkc1$/m);
  putOnLan(guest(1));
  expect(boot()).toBe(true);
});

test("a guest gets the generation of its volumes, also in the share of an earlier VM", () => {
  up(0);
  expect(read(BANNER)).toBe("");
  up(3);
  expect(read(BANNER)).toBe("generation 3\n");
  up(0);
  expect(read(BANNER)).toBe("generation 0\n");
});

test("with checks.address: warn, only a successor holds a VM back", () => {
  up(0, { addressCheck: "warn" });
  putOnLan(PRINTER);
  expect(boot()).toBe(true);
  putOnLan(guest(1));
  expect(boot()).toBe(false);
});

test("the address of a VM in a nat network means nothing outside of its host", () => {
  up(0, { card: { network: { name: "private", kind: "nat", bridge: "br-private" } } });
  putOnLan(guest(1));
  expect(boot()).toBe(true);
});

test("the host asks in the VLAN of the VM", () => {
  up(0, { card: { network: { name: "servers", kind: "vlan", bridge: "br-servers" } } });
  putOnLan(guest(1));
  expect(boot()).toBe(false);
  expect(read("ip")).toContain(`route replace ${ADDRESS} dev br-servers`);
});

test("the host asks only when the switch forwards", () => {
  up(0);
  putOnLan(guest(1), { link: 0, lan: 3, sshd: 0 });
  expect(boot()).toBe(false);
});

test("a host without a gateway asks only when its cable has a link", () => {
  up(0);
  fs.writeFileSync(box.path("no-gateway"), "");
  putOnLan(guest(1), { link: 3, lan: 0, sshd: 0 });
  expect(boot()).toBe(false);
});

test("a predecessor that is still booting does not lock the VM out", () => {
  up(2);
  putOnLan(guest(1), { link: 0, lan: 0, sshd: 3 });
  expect(boot()).toBe(true);
});

test("a VM starts if the network stays down, or cannot be asked", () => {
  up(0);
  putOnLan(undefined, { link: 0, lan: Number.MAX_SAFE_INTEGER, sshd: 0 });
  expect(boot()).toBe(true);
  expect(read("journal")).toContain("the gateway does not answer");
  for (const program of ["ip", "ping", "ssh"]) box.stub(program, "exit 127");
  expect(boot()).toBe(true);
});

test("a VM that an up has started meanwhile is not its own rival", () => {
  up(0);
  putOnLan(guest(0));
  box.stub("ping", ': >"$BOX/units/microvm@kc1.service"');
  expect([boot(), read(MARK)]).toEqual([true, "\n"]);
});

test("a VM that an up has stopped meanwhile does not start", () => {
  up(0);
  box.stub("ping", `rm -f "$BOX/${MARK}"`);
  fs.writeFileSync(box.path("no-gateway"), "");
  expect(boot()).toBe(false);
});
