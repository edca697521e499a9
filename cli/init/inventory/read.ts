/** Reads an inventory: through ansible-inventory where that works, else from its files. */
import { readFileSync, readdirSync, statSync } from "node:fs";
import { dirname, extname, join, resolve } from "node:path";
import { z } from "zod";
import { runProgram } from "../../../contract/process";
import { decode } from "../../../site/parse/encoding";
import { CliError, messageOf } from "../../errors";
import { parseJson } from "../../json";
import { parseIni } from "./ini";
import { Groups, faultAt } from "./model";
import type { Inventory, InventoryHost, Variable, Variables } from "./model";
import { ONLY_ANSIBLE, YamlFile } from "./yaml";

const TIMEOUT_MS = 120_000;
/** In the order in which Ansible looks for the variables of a group or a host. */
const YAML_EXTENSIONS = ["", ".yml", ".yaml", ".json"];
/** What Ansible skips in a directory that is an inventory. */
const IGNORED = /^\.|^(host_vars|group_vars|vars_plugins)$|~$/;
const IGNORED_EXTENSIONS = /\.(pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry)$/;

const statusOf = (path: string) => {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
};
const isDirectory = (path: string): boolean => statusOf(path)?.isDirectory() === true;
const baseOf = (path: string): string => (isDirectory(path) ? path : dirname(path));
const isEncrypted = (text: string): boolean => text.startsWith("$ANSIBLE_VAULT;");

export async function readInventory(path: string): Promise<Inventory> {
  // Ansible would take a missing file with a comma in its name for a list of hosts.
  const listed = statusOf(path) === undefined ? undefined : await listWithAnsible(path);
  if (listed === undefined) return readFiles(path);
  // Ansible does not tell where a variable is set.
  let stated: InventoryHost[] = [];
  try {
    stated = readFiles(path).hosts;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
  }
  for (const { name, variables } of listed) {
    const own = stated.find((host) => host.name === name)?.variables;
    for (const [key, variable] of variables) {
      const found = own?.get(key);
      if (found !== undefined && found.text === variable.text) variable.at = found.at;
    }
  }
  return { hosts: listed, unread: [] };
}

const names = z.array(z.string()).default([]);
const listing = z.record(
  z.string(),
  z.object({
    hosts: names,
    children: names,
    hostvars: z.record(z.string(), z.record(z.string(), z.unknown())).default({}),
  }),
);

/** Undefined if it is missing or fails. Its errors quote the files, so they are not shown. */
export async function listWithAnsible(path: string): Promise<InventoryHost[] | undefined> {
  const args = [
    "--list",
    `--inventory=${resolve(path)}`,
    `--playbook-dir=${resolve(baseOf(path))}`,
  ];
  const env = { ...process.env, ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: "true" };
  const options = { env, timeoutMs: TIMEOUT_MS };
  const ended = await runProgram("ansible-inventory", args, options).catch(() => undefined);
  const found = ended?.code === 0 ? listing.safeParse(parseJson(ended.stdout)).data : undefined;
  if (found === undefined) return undefined;

  const [groups, at] = [new Groups(), { file: path }];
  for (const [group, { hosts, children }] of Object.entries(found)) {
    for (const child of children) groups.addChild(group, child, at);
    for (const host of hosts) groups.addHosts(group, host, new Map(), at);
  }
  const plain = z.union([
    z.union([z.string(), z.number()]).transform(String),
    z.null().transform(() => ""),
    z.object({ __ansible_unsafe: z.string() }).transform((value) => value.__ansible_unsafe),
  ]);
  const variableOf = (value: unknown): Variable => ({
    at,
    text: plain.safeParse(value).data,
    isEncrypted: z.object({ __ansible_vault: z.string() }).safeParse(value).success,
  });
  return groups.resolve((folder, name) => {
    const values = folder === "host_vars" ? found["_meta"]?.hostvars[name] : undefined;
    return new Map(Object.entries(values ?? {}).map(([key, value]) => [key, variableOf(value)]));
  });
}

export function readFiles(path: string): Inventory {
  const groups = new Groups();
  for (const file of filesAt(
    path,
    (name) => !IGNORED.test(name) && !IGNORED_EXTENSIONS.test(name),
  )) {
    const [text, at] = [textOf(file), { file, line: 1 }];
    if (isEncrypted(text)) throw faultAt(at, "only Ansible can decrypt the file", ONLY_ANSIBLE);
    if (text.startsWith("#!")) throw faultAt(at, "only Ansible runs a script", ONLY_ANSIBLE);
    if (file.endsWith(".toml")) throw faultAt(at, "only Ansible reads TOML", ONLY_ANSIBLE);
    const extension = extname(file);
    const yaml = YAML_EXTENSIONS.includes(extension) ? new YamlFile(text, file) : undefined;
    if (yaml !== undefined && (extension !== "" || yaml.isMap)) yaml.addTo(groups);
    else parseIni(text, file, groups);
  }

  const unread: string[] = [];
  const known = new Map<string, Variables>();
  const hosts = groups.resolve((folder, name) => {
    const stem = join(baseOf(path), folder, name);
    const variables = known.get(stem) ?? variablesAt(stem, unread);
    known.set(stem, variables);
    return variables;
  });
  return { hosts, unread };
}

function variablesAt(stem: string, unread: string[]): Variables {
  const path = YAML_EXTENSIONS.map((extension) => stem + extension).find(statusOf);
  const counts = (name: string): boolean =>
    !/^\.|~$/.test(name) && YAML_EXTENSIONS.includes(extname(name));
  const entries = (path === undefined ? [] : filesAt(path, counts)).flatMap((file) => {
    const text = textOf(file);
    if (!isEncrypted(text)) return [...new YamlFile(text, file).variables()];
    unread.push(file);
    return [];
  });
  return new Map(entries);
}

/** The file itself, or the files below a directory. */
function filesAt(path: string, counts: (name: string) => boolean): string[] {
  if (!isDirectory(path)) return [path];
  return readdirSync(path)
    .filter(counts)
    .sort()
    .flatMap((name) => filesAt(join(path, name), counts));
}

function textOf(file: string): string {
  try {
    return decode(readFileSync(file)).text.replace(/^\uFEFF+/, "");
  } catch (error) {
    const remedy = "Name the inventory as for ansible-playbook -i.";
    throw faultAt({ file }, `the file cannot be read: ${messageOf(error)}`, remedy);
  }
}
