/** The VMs of an inventory and their hypervisors. No other variable leaves this file. Pure. */
import { getOrCreate } from "../../../../contract/collections";
import type { K0sRole } from "../../../../contract/names";
import { CliError, failUsage } from "../../../terminal/errors";
import type { AnsibleVariable, InventoryHost } from "./read";

export interface InventoryVm {
  name: string;
  /** Of its hypervisor, as for ssh. */
  destination: string;
  address: string | undefined;
  user: string;
  port: number;
  /** The address and the port are those of its hypervisor, which forwards the port. */
  isBehindPort?: boolean;
  /** By its groups. */
  role: K0sRole | undefined;
  /** It has founded the cluster. */
  isFirst: boolean;
}

export interface InventoryVms {
  vms: InventoryVm[];
  notes: string[];
}

const FIRST = "initial_controller";
const CONTROLLERS = /^(initial_controller|(k0s_)?(controllers?|control_plane|masters?))$/;
const WORKERS = /^(workers_to_join|(k0s_)?workers?)$/;
const SSH_SETTINGS = /^ansible_(ssh_(common_|extra_)?args|(ssh_)?private_key_file)$/;

const FORMS = {
  microvm_host: /^(\w[\w.-]*@)?[\w:][\w.:-]*$/,
  ansible_host: /^[\w:][\w.:-]*$/,
  ansible_user: /^\w[\w.@-]*$/,
  ansible_port: /^[1-9]\d{0,4}$/,
};

/** `name`, `hostvars['host'].name` and `hostvars.host['name']`. */
const MEMBER = String.raw`(?:\.(\w+)|\[['"]([^'"]+)['"]\])`;
const REFERENCE = new RegExp(String.raw`^(?:(\w+)|hostvars${MEMBER}${MEMBER})$`);
const MAX_REFERENCES = 100;
const MAX_VALUE = 4096;
const MAX_PORT = 65_535;
const SSH_PORT = 22;

type ByName = ReadonlyMap<string, InventoryHost>;

/** Lists the hosts that have `microvm_host`, with notes on those that are left out. */
export function listInventoryVms(hosts: readonly InventoryHost[], file: string): InventoryVms {
  const byName = new Map(hosts.map((host) => [host.name, host]));
  const setting = (host: InventoryHost, key: keyof typeof FORMS): string | undefined =>
    settingOf(byName, host, key);
  // Local hosts and the hypervisors inherit microvm_host if the group `all` has it.
  const remote = hosts.filter((host) => !isLocal(host));
  const names = new Set(
    remote.flatMap((host) => setting(host, "microvm_host")?.split("@").at(-1) ?? []),
  );
  const logins = loginsOf(byName);
  const { entryOf, hypervisors, guessed } = hypervisorsOf(names, logins);

  const used = new Set<InventoryHost>();
  const destinationOf = (hypervisor: string): string => {
    const [name = "", ownUser] = hypervisor.split("@").reverse();
    const host = entryOf.get(name);
    // The playbooks install VMs as root.
    if (host === undefined) return `${ownUser ?? "root"}@${name}`;
    used.add(host);
    const user = ownUser ?? setting(host, "ansible_user");
    const port = setting(host, "ansible_port");
    const address = setting(host, "ansible_host") ?? host.name;
    const login = user === undefined ? "" : `${user}@`;
    if (port === undefined) return `${login}${address}`;
    return `${login}${address.includes(":") ? `[${address}]` : address}:${port}`;
  };

  const vms = remote.flatMap((host): InventoryVm[] => {
    const hypervisor = hypervisors.has(host) ? undefined : setting(host, "microvm_host");
    if (hypervisor === undefined) return [];
    const vm = {
      name: host.name,
      destination: destinationOf(hypervisor),
      address: setting(host, "ansible_host"),
      user: setting(host, "ansible_user") ?? "root",
      port: Number(setting(host, "ansible_port") ?? SSH_PORT),
      ...(logins.get(host.name)?.sharesAddress === true && { isBehindPort: true }),
    };
    return [{ ...vm, role: roleOf(host), isFirst: host.groups.includes(FIRST) }];
  });
  const guesses = guessed.map(
    ({ name }) =>
      `${name} is taken for the hypervisor at its address. ` +
      "If it is a VM behind a forwarded port, set microvm_host on the host itself.",
  );
  if (vms.length === 0) {
    const remedy = ["Set it for each VM to the address of its hypervisor.", ...guesses].join(" ");
    const what =
      names.size === 0
        ? "no host has the variable microvm_host"
        : "each host with microvm_host is a hypervisor itself";
    failUsage(`${file}: ${what}`, remedy);
  }
  const listed = new Set(vms.map(({ name }) => name));
  const leftOut = hosts.flatMap((host) => {
    if (listed.has(host.name)) return [];
    const hasRole = roleOf(host) !== undefined;
    const variable = host.variables.get("microvm_host");
    if (variable === undefined || variable.text === "") {
      return hasRole ? [`${host.name} is left out: it has a role, but no microvm_host.`] : [];
    }
    if (!hasRole && (variable.isOfAll || isLocal(host))) return [];
    const reason = isLocal(host) ? "its connection is local" : "it is a hypervisor itself";
    return [`${host.name} is left out: ${reason}.`];
  });
  const ssh = new Set([...used].flatMap(({ variables }) => [...variables.keys()]));
  const notes = [
    ...guesses,
    ...leftOut,
    ...[...ssh]
      .filter((key) => SSH_SETTINGS.test(key))
      .map((key) => `${key} is not used. If a login needs it, set it in ~/.ssh/config.`),
  ];
  return { vms: vms.sort((a, b) => a.name.localeCompare(b.name, "en")), notes };
}

const isLocal = ({ name, variables }: InventoryHost): boolean =>
  variables.get("ansible_connection")?.text === "local" ||
  ["localhost", "127.0.0.1"].includes(name);

interface Login {
  host: InventoryHost;
  address: string;
  port: number;
  /** Its microvm_host has the same address. It is that hypervisor, or a VM behind a port of it. */
  sharesAddress: boolean;
}

/** How Ansible reaches each host. A value that is not valid is refused only where it is used. */
function loginsOf(hosts: ByName): Map<string, Login> {
  const valid = (host: InventoryHost, key: keyof typeof FORMS): string | undefined => {
    try {
      return settingOf(hosts, host, key);
    } catch (error) {
      if (error instanceof CliError) return undefined;
      throw error;
    }
  };
  const addresses = new Map([...hosts].map(([name, host]) => [name, valid(host, "ansible_host")]));
  const addressOf = (name: string): string => addresses.get(name) ?? name;
  return new Map(
    [...hosts].map(([name, host]) => {
      const hypervisor = valid(host, "microvm_host")?.split("@").at(-1);
      const address = addressOf(name);
      const port = Number(valid(host, "ansible_port") ?? SSH_PORT);
      const sharesAddress =
        hypervisor !== undefined && [hypervisor, addressOf(hypervisor)].includes(address);
      return [name, { host, address, port, sharesAddress }];
    }),
  );
}

/** Finds the host that each value of microvm_host means: by its name, else by its address. */
function hypervisorsOf(names: ReadonlySet<string>, logins: ReadonlyMap<string, Login>) {
  const atAddress = new Map<string, Login[]>();
  for (const login of logins.values()) getOrCreate(atAddress, login.address, () => []).push(login);
  const entryOf = new Map<string, InventoryHost>();
  const hypervisors = new Set<InventoryHost>();
  const guessed: InventoryHost[] = [];
  for (const name of names) {
    const candidates = atAddress.get(name) ?? [];
    const others = candidates.filter(({ sharesAddress }) => !sharesAddress);
    // A hypervisor that inherits microvm_host from `all` looks like a VM, unless it has port 22.
    const heirs = candidates.filter(
      ({ host }) =>
        host.variables.get("microvm_host")?.isOfAll === true && roleOf(host) === undefined,
    );
    const certain =
      logins.get(name) ??
      [...others, ...heirs].find(({ port }) => port === SSH_PORT) ??
      others.find(({ host }) => roleOf(host) === undefined) ??
      candidates.find(({ port }) => port === SSH_PORT) ??
      others[0];
    const entry = certain ?? (heirs.length === 1 ? heirs[0] : undefined);
    if (entry === undefined) continue;
    if (certain === undefined) guessed.push(entry.host);
    entryOf.set(name, entry.host);
    hypervisors.add(entry.host);
    for (const { host, port } of candidates) if (port === entry.port) hypervisors.add(host);
  }
  return { entryOf, hypervisors, guessed };
}

/** The VM as its hypervisor reaches it. The target of a forwarded port is unknown. */
export const withoutPortForward = (vm: InventoryVm): InventoryVm =>
  vm.isBehindPort === true ? { ...vm, address: undefined, port: SSH_PORT } : vm;

function roleOf({ groups }: InventoryHost): K0sRole | undefined {
  const isWorker = groups.some((group) => WORKERS.test(group));
  if (!groups.some((group) => CONTROLLERS.test(group))) return isWorker ? "worker" : undefined;
  return isWorker ? "controller+worker" : "controller";
}

function settingOf(hosts: ByName, host: InventoryHost, key: keyof typeof FORMS) {
  // Ansible prefers the older name.
  const variable =
    host.variables.get(key.replace("ansible_", "ansible_ssh_")) ?? host.variables.get(key);
  // An empty value takes back that of a group.
  if (variable === undefined || variable.text === "") return undefined;
  const fault = (what: string): never => {
    const remedy = `Write the plain value of ${key} in the inventory, or in a copy of it.`;
    return failUsage(`${key} of ${host.name} ${what}`, remedy);
  };
  let references = 0;
  let length = 0;
  const textOf = (of: InventoryHost, one: AnsibleVariable): string => {
    if (one.isEncrypted) fault("is encrypted, and a site is not");
    if (one.text === undefined) fault("is not a text");
    length += one.text?.length ?? 0;
    if (length > MAX_VALUE) {
      fault(`is longer than the limit of ${MAX_VALUE} characters, with its references`);
    }
    const text = (one.text ?? "").replace(/\{\{([^{}]*)\}\}/g, (whole, expression: string) => {
      const [, own, dotted, quoted, ...member] = REFERENCE.exec(expression.trim()) ?? [];
      const other = own === undefined ? hosts.get(dotted ?? quoted ?? "") : of;
      const name = own ?? member[0] ?? member[1] ?? "";
      if (other !== undefined && name === "inventory_hostname") return other.name;
      const next = other?.variables.get(name);
      references += 1;
      if (other === undefined || next === undefined || references > MAX_REFERENCES) return whole;
      return textOf(other, next);
    });
    return /\{[{%]/.test(text) ? fault("is a template that only a playbook resolves") : text;
  };
  const text = textOf(host, variable);
  const isValid = FORMS[key].test(text) && (key !== "ansible_port" || Number(text) <= MAX_PORT);
  return isValid ? text : fault("is not valid");
}
