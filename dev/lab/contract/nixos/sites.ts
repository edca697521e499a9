/** The sites that the suite evaluates: those of the documentation, and variants. */
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, parseDocument, stringify, type Document } from "yaml";
import { z } from "zod";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { siteFilesForNix, renderSiteJson } from "../../../../src/site/siteJson";
import { blocks } from "../../../support/markdown";
import { checkout } from "../../paths";

const machine = z.looseObject({
  name: z.string(),
  role: z.string().optional(),
  volumes: z.array(z.looseObject({ fsType: z.string() })),
  cluster: z
    .looseObject({
      name: z.string(),
      k0sVersion: z.string(),
      backup: z.unknown().optional(),
      pvcBackups: z.boolean().optional(),
    })
    .optional(),
});
const content = z.looseObject({
  machines: z.record(z.string(), machine),
  hypervisors: z.record(z.string(), z.unknown()),
});

/** A VM as site.json has it. */
export type SiteMachine = z.infer<typeof machine>;

export interface Site {
  title: string;
  json: z.infer<typeof content>;
  /** The files of the input `site`. `json` replaces site.json. */
  files: Record<string, string>;
  /** Nix: entries that replace or extend the `modules` of the template's flake. */
  modules: string;
}

const TEMPLATE = join("templates", "site", "stacks", "prod.yaml");
const read = (path: string): string => readFileSync(join(checkout, path), "utf8");

export const template = (): Site => siteOf("the template", read(TEMPLATE));

/** The template with more memory for kw1, and with another name server for kc1. */
export function editedTemplate(): Site {
  const document: Document = parseDocument(read(TEMPLATE));
  document.setIn(["vms", "kw1", "memory"], "20GiB");
  document.setIn(["vms", "kc1", "network"], { nameservers: ["192.0.2.53"] });
  const site = siteOf("the edited template", document.toString());
  return { ...site, json: { ...site.json, hypervisors: {} } };
}

/** The manual's site with one VM, and the README's cluster with the manual's virtual IP. */
export function guides(): Site[] {
  const part = z.looseObject({ cluster: z.looseObject({}) });
  const site = part.parse(parse(block("README.md", "yaml", "flake:")));
  const added = part.parse(parse(block("docs/cluster.md", "yaml", "virtualIp: 192.0.2.20 }")));
  const cluster = { ...site.cluster, ...added.cluster };
  return [
    siteOf("the first VM", read("examples/recipes/one-vm.yaml")),
    siteOf("the first cluster", stringify({ ...site, cluster })),
  ].map(oneOfEachKind);
}

export function variants(): Site {
  const modules = `
    machines.both = [
      { ${block("docs/recovery.md", "nix", "quota-backend-bytes")} }
      ${read("examples/recipes/own-mirror.nix")}
    ];
    machines.kq35 = ${read("examples/recipes/q35.nix")};
    machines.cloud-hypervisor = {
      microvm.hypervisor = "cloud-hypervisor";
      services.userborn.enable = true;
      users.mutableUsers = false;
    };`;
  return siteOf(
    "variants",
    read(join("dev", "lab", "contract", "nixos", "variants.yaml")),
    modules,
  );
}

const SETUPS = join("dev", "lab", "contract", "nixos", "setups");

/** Setups of public users of microvm.nix, each with its own modules if it needs some. */
export function setups(): Site[] {
  const files = readdirSync(join(checkout, SETUPS)).filter((file) => file.endsWith(".yaml"));
  const host = JSON.stringify(join(checkout, "templates", "site", "hypervisors", "hv1.nix"));
  return files.sort().map((file) => {
    const nix = join(SETUPS, file.replace(/yaml$/, "nix"));
    const own = existsSync(join(checkout, nix)) ? /^\{$(.*)^\}$/ms.exec(read(nix))?.[1] : "";
    const modules = `hypervisors = { hv1 = ${host}; hv2 = ${host}; };${own ?? ""}`;
    return siteOf(`the setup ${file}`, read(join(SETUPS, file)), modules);
  });
}

/** Keeps one of the VMs that differ only in their values, not in their keys or their role. */
export function oneOfEachShape(site: Site): Site {
  const shapeOf = (vm: SiteMachine): string =>
    `${vm.role} ${JSON.stringify(vm).replace(/:("[^"]*"|\d+)|\["[^\]]*\]/g, "")}`;
  const machines = Object.entries(site.json.machines).filter(
    ([name, vm], _, all) => all.find(([, other]) => shapeOf(other) === shapeOf(vm))?.[0] === name,
  );
  return { ...site, json: { ...site.json, machines: Object.fromEntries(machines) } };
}

/** Writes the directory that a flake gets as its input `site`. */
export function writeSite(site: Site, directory: string): void {
  mkdirSync(directory, { recursive: true });
  const files = { ...site.files, "site.json": JSON.stringify(site.json) };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  writeFileSync(join(directory, "modules.nix"), `{\n${site.modules}\n}\n`);
}

function siteOf(title: string, yaml: string, modules = ""): Site {
  const { model } = parseSiteWithWarnings(yaml, join(checkout, TEMPLATE));
  const json = content.parse(JSON.parse(renderSiteJson(model)));
  return { title, json, files: siteFilesForNix(model), modules };
}

/** The first code block of a page that contains this text. */
function block(page: string, language: string, text: string): string {
  const found = blocks(read(page), language).find((one) => one.includes(text));
  if (found === undefined) throw new Error(`${page} has no ${language} block with ${text}`);
  return found;
}

/** Keeps the first hypervisor and one VM of each role, because each real system takes 10 s. */
function oneOfEachKind(site: Site): Site {
  const machines = Object.entries(site.json.machines).filter(
    ([name, { role }], _, all) => all.find(([, other]) => other.role === role)?.[0] === name,
  );
  const hypervisors = Object.entries(site.json.hypervisors).slice(0, 1);
  const json = {
    ...site.json,
    machines: Object.fromEntries(machines),
    hypervisors: Object.fromEntries(hypervisors),
  };
  return { ...site, json };
}
