/** Generates docs/changes.md from the tables of contract/ and of this folder. Pure. */
import { VM_DRIFT_FACTS } from "../../../src/contract/changes/drift";
import type { DriftFact } from "../../../src/contract/changes/drift";
import {
  VM_CHANGE_EFFECTS,
  LIVE_NEEDS,
  NOT_LIVE,
  UPDATE_POLICY_EFFECTS,
  VM_STATES,
} from "../../../src/contract/changes/effects";
import type { VmEffect, ChangeKindRule, VmState } from "../../../src/contract/changes/effects";
import { CHANGE_KINDS, changeKind } from "../../../src/contract/changes/kinds";
import type { KindName } from "../../../src/contract/changes/kinds";
import { CHANGE_KIND_BY_SITE_KEY } from "./changeKindsByKey";
import { NON_VM_DRIFT_FACTS, UNDETECTED_DRIFT } from "./driftFacts";
import { page, table } from "./markdown";

const HEADS: Readonly<Record<VmState, string>> = {
  running: "runs",
  switchedLive: "switched live",
  imported: "imported",
  startFailed: "last start failed",
  stopped: "stopped",
};

const WORDS: Readonly<Record<VmEffect, string>> = {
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

function cell(kind: ChangeKindRule, state: VmState): string {
  const word = WORDS[kind.vms[state]];
  const { otherwise } = kind;
  const mayDiffer = kind.vms[state] === "live" && otherwise !== undefined;
  return mayDiffer ? `${word}, else ${WORDS[otherwise]}` : word;
}

/** Whether the nearest listed key that contains this one has the same kind. */
function isImplied(key: string): boolean {
  const parts = key.split(".");
  const around = parts.map(
    (_, length) => CHANGE_KIND_BY_SITE_KEY[parts.slice(0, length).join(".")],
  );
  return around.findLast((kind) => kind !== undefined) === CHANGE_KIND_BY_SITE_KEY[key];
}

/** One row for each kind. */
function keyTable(isOurs: (key: string) => boolean): string {
  const keys = Object.entries(CHANGE_KIND_BY_SITE_KEY).filter(
    ([key]) => isOurs(key) && !isImplied(key),
  );
  const rows = [...new Set(keys.map(([, name]) => name))].map((name) => [
    keys.flatMap(([key, kind]) => (kind === name ? [`\`${key}\``] : [])).join(", "),
    ...states().map((state) => cell(changeKind(name), state)),
    `[${name}](#the-kinds-of-changes)`,
  ]);
  return table(["keys", ...states().map((state) => HEADS[state]), "kind"], rows);
}

function kindRow(name: KindName): string[] {
  const { what, host = "–", note } = changeKind(name);
  const isDrift = !Object.values(CHANGE_KIND_BY_SITE_KEY).includes(name);
  const sentences = [`${capital(what)}.`, isDrift && "This is drift.", note];
  return [name, sentences.filter(Boolean).join(" "), host];
}

function capital(text: string): string {
  return text.startsWith("`") ? text : text.slice(0, 1).toUpperCase() + text.slice(1);
}

function driftTable(): string {
  const all: [string, Readonly<Record<string, DriftFact>>][] = [
    ["MicroVm", VM_DRIFT_FACTS],
    ...Object.entries(NON_VM_DRIFT_FACTS),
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
  const effects = keysOf(VM_CHANGE_EFFECTS).map((effect) => [
    WORDS[effect],
    VM_CHANGE_EFFECTS[effect],
  ]);
  const meanings = states().map((state) => [HEADS[state], `A VM that ${VM_STATES[state]}.`]);
  const byPolicy = keysOf(CHANGE_KINDS).filter((name) => changeKind(name).byPolicy);
  const needs = [...Object.values(LIVE_NEEDS), ...Object.values(NOT_LIVE)];
  const policies = keysOf(UPDATE_POLICY_EFFECTS).map((policy) => {
    const changes: Partial<Record<VmEffect, VmEffect>> = UPDATE_POLICY_EFFECTS[policy];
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
    keyTable((key) => isOfVm(key) && CHANGE_KIND_BY_SITE_KEY[key] !== "vm"),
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
    table(["kind", "what changes", "on the hypervisor"], keysOf(CHANGE_KINDS).map(kindRow)),
    "## Drift\n\nEach preview compares these facts with the site, and shows a difference under " +
      "the name of the property.",
    driftTable(),
    "Cluster members and add-ons have their own drift, for example a member that is not ready. " +
      "These facts are not detected:",
    table(
      ["not detected", "reason"],
      UNDETECTED_DRIFT.map(({ what, why }) => [what, why]),
    ),
  ]);
}
