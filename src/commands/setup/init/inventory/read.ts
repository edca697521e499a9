/** Reads the hosts of an inventory, with their groups and variables, through ansible-inventory. */
import { existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { z } from "zod";
import { isProgramMissing, runProgram } from "../../../../base/process";
import { shellWord } from "../../../../base/shell";
import { getOrCreate } from "../../../../contract/collections";
import { fromJson } from "../../../../contract/json";
import { failUsage } from "../../../terminal/errors";
import { installRemedy } from "../../../terminal/programs";

export interface AnsibleVariable {
  /** Empty for null. Undefined for a list, a map or an encrypted value. */
  text: string | undefined;
  isEncrypted: boolean;
  /** Only the group `all` sets it. */
  isOfAll: boolean;
}

export interface InventoryHost {
  name: string;
  /** Also the ancestors of its groups. */
  groups: string[];
  variables: Map<string, AnsibleVariable>;
}

const TIMEOUT_MS = 120_000;

const names = z.array(z.string()).default([]);
const values = z.record(z.string(), z.unknown());
/** The groups by their names, and `_meta`, which has the variables of the hosts. */
const listing = z.record(
  z.string(),
  z.object({
    hosts: names,
    children: names,
    vars: values.default({}),
    hostvars: z.record(z.string(), values).default({}),
  }),
);
type Listing = z.infer<typeof listing>;

const plain = z.union([
  z.union([z.string(), z.number()]).transform(String),
  z.null().transform(() => ""),
  z.object({ __ansible_unsafe: z.string() }).transform((value) => value.__ansible_unsafe),
]);
const vault = z.object({ __ansible_vault: z.string() });

export async function readInventory(path: string): Promise<InventoryHost[]> {
  // Ansible would take a missing file with a comma in its name for a list of hosts.
  if (!existsSync(path)) {
    failUsage(`there is no inventory ${path}`, "Name it as for ansible-playbook -i.");
  }
  // With --export, each variable stays at the group or the host that sets it.
  const [merged, stated] = await Promise.all([list(path), list(path, "--export")]);
  return [...groupsOfHosts(merged)].map(([name, groups]) => {
    const layers = [
      stated["_meta"]?.hostvars[name],
      ...groups.filter((group) => group !== "all").map((group) => stated[group]?.vars),
    ];
    const variables = new Map<string, AnsibleVariable>();
    for (const [key, value] of Object.entries(merged["_meta"]?.hostvars[name] ?? {})) {
      variables.set(key, {
        text: plain.safeParse(value).data,
        isEncrypted: vault.safeParse(value).success,
        isOfAll: layers.every((layer) => layer?.[key] === undefined),
      });
    }
    return { name, groups, variables };
  });
}

/** Ansible's errors quote the files, which may have passwords. So they are not shown. */
async function list(path: string, ...flags: string[]): Promise<Listing> {
  const base = statSync(path).isDirectory() ? path : dirname(path);
  const places = [`--inventory=${resolve(path)}`, `--playbook-dir=${resolve(base)}`];
  const env = { ...process.env, ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: "true" };
  const options = { env, timeoutMs: TIMEOUT_MS };
  const running = runProgram("ansible-inventory", ["--list", ...places, ...flags], options);
  const { code, stdout } = await running.catch((error: unknown) => {
    if (!isProgramMissing(error)) throw error;
    return failUsage("--from-inventory needs ansible-inventory on PATH", installRemedy("ansible"));
  });
  return (
    (code === 0 ? fromJson(listing, stdout) : undefined) ??
    failUsage(
      `Ansible cannot read the inventory ${path}`,
      "If it has encrypted files, set ANSIBLE_VAULT_PASSWORD_FILE. " +
        `This shows the cause: ansible-inventory --list -i ${shellWord(path)}`,
    )
  );
}

function groupsOfHosts(groups: Listing): Map<string, string[]> {
  const ofHosts = new Map<string, string[]>();
  for (const name of Object.keys(groups)) {
    // The loop also visits what it adds.
    const below = new Set([name]);
    for (const one of below) for (const child of groups[one]?.children ?? []) below.add(child);
    for (const host of new Set([...below].flatMap((one) => groups[one]?.hosts ?? []))) {
      getOrCreate(ofHosts, host, () => []).push(name);
    }
  }
  return ofHosts;
}
