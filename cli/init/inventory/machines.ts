/** The VMs of an inventory and their hypervisors. No other variable leaves this file. Pure. */
import type { K0sRole } from "../../../contract/names";
import { faultAt } from "./model";
import type { Inventory, InventoryHost, Variable } from "./model";

export interface ListedVm {
  name: string;
  /** Of its hypervisor, as for ssh. */
  destination: string;
  address: string | undefined;
  user: string;
  port: number;
  /** By its groups. */
  role: K0sRole | undefined;
  /** It has founded the cluster. */
  isFirst: boolean;
}

export interface Listed {
  vms: ListedVm[];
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
const MAX_PORT = 65_535;

export function machinesOf({ hosts, unread }: Inventory, file: string): Listed {
  const setting = (host: InventoryHost, key: keyof typeof FORMS): string | undefined =>
    settingOf(hosts, host, key);
  // These and the hypervisors inherit microvm_host if the group `all` has it.
  const remote = hosts.filter(
    ({ name, variables }) =>
      variables.get("ansible_connection")?.text !== "local" &&
      !["localhost", "127.0.0.1"].includes(name),
  );
  const hypervisors = new Set(
    remote.flatMap((host) => setting(host, "microvm_host")?.split("@").at(-1) ?? []),
  );
  const isVm = ({ name, variables }: InventoryHost): boolean =>
    !hypervisors.has(name) && !hypervisors.has(variables.get("ansible_host")?.text ?? "");

  const used = new Set<InventoryHost>();
  const destinationOf = (hypervisor: string): string => {
    const [name = "", ownUser] = hypervisor.split("@").reverse();
    const host =
      hosts.find((one) => one.name === name) ??
      hosts.find(({ variables }) => variables.get("ansible_host")?.text === name);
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

  const vms = remote.filter(isVm).flatMap((host): ListedVm[] => {
    const hypervisor = setting(host, "microvm_host");
    if (hypervisor === undefined) return [];
    const vm = {
      name: host.name,
      destination: destinationOf(hypervisor),
      address: setting(host, "ansible_host"),
      user: setting(host, "ansible_user") ?? "root",
      port: Number(setting(host, "ansible_port") ?? 22),
    };
    return [{ ...vm, role: roleOf(host), isFirst: host.groups.includes(FIRST) }];
  });
  const encrypted = unread.map(
    (one) =>
      `${one} is encrypted, and was not read. That needs ansible-inventory and its password.`,
  );
  if (vms.length === 0) {
    const remedy = ["Set it for each VM to the address of its hypervisor.", ...encrypted].join(" ");
    const what =
      hypervisors.size === 0
        ? "no host has the variable microvm_host"
        : "each host with microvm_host is a hypervisor itself";
    throw faultAt({ file }, what, remedy);
  }
  const others = hosts.filter(
    (host) => roleOf(host) !== undefined && !vms.some(({ name }) => name === host.name),
  );
  const ssh = new Set([...used].flatMap(({ variables }) => [...variables.keys()]));
  const notes = [
    ...encrypted,
    ...others.map(({ name }) => `${name} is left out: it has a role, but no microvm_host.`),
    ...[...ssh]
      .filter((key) => SSH_SETTINGS.test(key))
      .map((key) => `${key} is not used. If a login needs it, set it in ~/.ssh/config.`),
  ];
  return { vms: vms.sort((a, b) => a.name.localeCompare(b.name, "en")), notes };
}

function roleOf({ groups }: InventoryHost): K0sRole | undefined {
  const isWorker = groups.some((group) => WORKERS.test(group));
  if (!groups.some((group) => CONTROLLERS.test(group))) return isWorker ? "worker" : undefined;
  return isWorker ? "controller+worker" : "controller";
}

function settingOf(hosts: readonly InventoryHost[], host: InventoryHost, key: keyof typeof FORMS) {
  // Ansible prefers the older name.
  const variable =
    host.variables.get(key.replace("ansible_", "ansible_ssh_")) ?? host.variables.get(key);
  // An empty value takes back that of a group.
  if (variable === undefined || variable.text === "") return undefined;
  const fault = ({ at }: Variable, what: string): never => {
    const remedy = `Write the plain value of ${key} there, or in a copy of the inventory.`;
    throw faultAt(at, `${key} of ${host.name} ${what}`, remedy);
  };
  let references = 0;
  const textOf = (of: InventoryHost, one: Variable): string => {
    if (one.isEncrypted === true) fault(one, "is encrypted, and a site is not");
    if (one.text === undefined) fault(one, "is not a text");
    const text = (one.text ?? "").replace(/\{\{\s*(.*?)\s*\}\}/g, (whole, expression: string) => {
      const [, own, dotted, quoted, ...member] = REFERENCE.exec(expression) ?? [];
      const other = own === undefined ? hosts.find(({ name }) => name === (dotted ?? quoted)) : of;
      const name = own ?? member[0] ?? member[1] ?? "";
      if (other !== undefined && name === "inventory_hostname") return other.name;
      const next = other?.variables.get(name);
      references += 1;
      if (other === undefined || next === undefined || references > MAX_REFERENCES) return whole;
      return textOf(other, next);
    });
    return /\{[{%]/.test(text) ? fault(one, "is a template that only a playbook resolves") : text;
  };
  const text = textOf(host, variable);
  const isValid = FORMS[key].test(text) && (key !== "ansible_port" || Number(text) <= MAX_PORT);
  return isValid ? text : fault(variable, "is not valid");
}
