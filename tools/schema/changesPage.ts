/** Generates docs/changes.md from the tables of contract/. Pure. */
import { NOT_SEEN, OTHER_DRIFT, VM_DRIFT } from "../../contract/changes/drift";
import type { DriftFact } from "../../contract/changes/drift";
import { EFFECTS, LIVE_NEEDS, NOT_LIVE, POLICIES, VM_STATES } from "../../contract/changes/effects";
import type { Effect, Kind, VmState } from "../../contract/changes/effects";
import { KINDS, kindOf } from "../../contract/changes/kinds";
import type { KindName } from "../../contract/changes/kinds";
import { SITE_KEYS } from "../../contract/changes/siteKeys";
import { page, table } from "./markdown";

const HEADS: Readonly<Record<VmState, string>> = {
  running: "runs",
  switchedLive: "switched live",
  imported: "imported",
  startFailed: "last start failed",
  stopped: "stopped",
};

const WORDS: Readonly<Record<Effect, string>> = {
  nothing: "–",
  recorded: "recorded",
  varies: "varies",
  nextStart: "next start",
  live: "live",
  restart: "restart",
  start: "start",
  stop: "stop",
  refused: "refused",
};

function states(): VmState[] {
  return keysOf(VM_STATES);
}

/** Object.keys with the keys' own type. */
function keysOf<Key extends string>(map: Readonly<Record<Key, unknown>>): Key[] {
  const keys: Key[] = [];
  for (const key in map) keys.push(key);
  return keys;
}

function cell(kind: Kind, state: VmState): string {
  const word = WORDS[kind.vms[state]];
  const { otherwise } = kind;
  const mayDiffer = kind.vms[state] === "live" && otherwise !== undefined;
  return mayDiffer ? `${word}, else ${WORDS[otherwise]}` : word;
}

/** Whether the nearest listed key that contains this one has the same kind. */
function isImplied(key: string): boolean {
  const parts = key.split(".");
  const around = parts.map((_, length) => SITE_KEYS[parts.slice(0, length).join(".")]);
  return around.findLast((kind) => kind !== undefined) === SITE_KEYS[key];
}

/** One row for each kind. */
function keyTable(isOurs: (key: string) => boolean): string {
  const keys = Object.entries(SITE_KEYS).filter(([key]) => isOurs(key) && !isImplied(key));
  const rows = [...new Set(keys.map(([, name]) => name))].map((name) => [
    keys.flatMap(([key, kind]) => (kind === name ? [`\`${key}\``] : [])).join(", "),
    ...states().map((state) => cell(kindOf(name), state)),
    `[${name}](#the-kinds-of-changes)`,
  ]);
  return table(["keys", ...states().map((state) => HEADS[state]), "kind"], rows);
}

function kindRow(name: KindName): string[] {
  const { what, host = "–", note } = kindOf(name);
  const isDrift = !Object.values(SITE_KEYS).includes(name);
  const sentences = [`${capital(what)}.`, isDrift && "This is drift.", note];
  return [name, sentences.filter(Boolean).join(" "), host];
}

function capital(text: string): string {
  return text.startsWith("`") ? text : text.slice(0, 1).toUpperCase() + text.slice(1);
}

function driftTable(): string {
  const all: [string, Readonly<Record<string, DriftFact>>][] = [
    ["MicroVm", VM_DRIFT],
    ...Object.entries(OTHER_DRIFT),
  ];
  const rows = all.flatMap(([resource, facts]) =>
    Object.entries(facts).map(([property, { what, mended }]) => [
      resource,
      `\`${property}\``,
      what,
      mended,
    ]),
  );
  return table(["resource", "property in the preview", "what changed on the host", "`up`"], rows);
}

const INTRO = `<!-- \`npm run schema\` generates this page from contract/. -->

# What a change does

To see whether an edit restarts a VM, find the row of the key and the column of the VM's state. For
example, a new \`memory\` restarts a running VM. A key without a row has the effect of the key that
contains it. If several keys change, the strongest effect applies. From weakest to strongest:`;

/** Text of docs/changes.md. */
export function changesPage(): string {
  const effects = keysOf(EFFECTS).map((effect) => [WORDS[effect], EFFECTS[effect]]);
  const meanings = states().map((state) => [HEADS[state], `A VM that ${VM_STATES[state]}.`]);
  const byPolicy = keysOf(KINDS).filter((name) => kindOf(name).byPolicy);
  const needs = [...Object.values(LIVE_NEEDS), ...Object.values(NOT_LIVE)];
  const policies = keysOf(POLICIES).map((policy) => {
    const changes: Partial<Record<Effect, Effect>> = POLICIES[policy];
    const turned = Object.entries(changes).map(([from, to]) => `${from} becomes ${WORDS[to]}`);
    return [`\`${policy}\``, turned.length === 0 ? "as in the tables" : turned.join(", ")];
  });
  const isOfVm = (key: string): boolean => key.startsWith("vms.*");
  const isOfHost = (key: string): boolean => key.startsWith("hypervisors.*");
  const isOfSite = (key: string): boolean =>
    !isOfVm(key) && !isOfHost(key) && !key.startsWith("profiles.*.");
  return page([
    INTRO,
    table(["effect", "meaning"], effects),
    table(["state", "meaning"], meanings),
    "## VMs\n\nKeys of `profiles` have the same effect on the VMs that use the profile. " +
      "Members of the k0s cluster change [in turn](cluster.md#how-members-change), and have " +
      "[limits](cluster.md#what-is-refused) on a new `ip`, `hostName` or `role`. See also " +
      "[small clusters](cluster.md#small-clusters). `count` and `without` only add or remove " +
      "VMs. The other VMs of the entry keep running.",
    // A row for added and removed VMs would read as if `count` stopped the others.
    keyTable((key) => isOfVm(key) && SITE_KEYS[key] !== "vm"),
    "## Hypervisors\n\nThe columns show the effect on the VMs of the hypervisor.",
    keyTable(isOfHost),
    "## The site",
    keyTable(isOfSite),
    "## When a live switch becomes a restart\n\nA VM restarts instead in these cases:",
    needs.map((need) => `- ${capital(need)}.`).join("\n"),
    "If the login before a live switch fails, `up` fails. The VM does not restart, and the " +
      "previous runner stays installed.",
    `\`updatePolicy\` of the VM changes the effect of the kinds ${byPolicy.join(", ")}:`,
    table(["policy", "effect"], policies),
    "## The kinds of changes",
    table(["kind", "what changes", "on the hypervisor"], keysOf(KINDS).map(kindRow)),
    "## Drift\n\nEach preview compares these facts with the site, and shows a difference under " +
      "the name of the property.",
    driftTable(),
    "Cluster members and add-ons have their own drift, for example a member that is not ready. " +
      "These facts are not detected:",
    table(
      ["not detected", "reason"],
      NOT_SEEN.map(({ what, why }) => [what, why]),
    ),
  ]);
}
