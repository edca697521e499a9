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
  const { what, host = "–", remedy = "–", note, byPolicy } = kindOf(name);
  const isDrift = !Object.values(SITE_KEYS).includes(name);
  const sentences = [
    `${capital(what)}.`,
    isDrift && "This is drift. There is no such key in the site file.",
    note,
    byPolicy && "`updatePolicy` changes the effect.",
  ];
  return [name, sentences.filter(Boolean).join(" "), host, remedy];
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

This page lists the effect of a change of each key in the site file, depending on the state of the
VM. The preview shows the same effect and its reason. If several keys change, the strongest effect
applies. A key without a row has the effect of the key that contains it. The first table lists the
effects from the weakest to the strongest.`;

/** Text of docs/changes.md. */
export function changesPage(): string {
  const effects = keysOf(EFFECTS).map((effect) => [WORDS[effect], EFFECTS[effect]]);
  const meanings = states().map((state) => [HEADS[state], `A VM that ${VM_STATES[state]}.`]);
  const refusals = keysOf(KINDS).flatMap((name) => {
    const { what, vms, remedy = "" } = kindOf(name);
    return vms.stopped === "refused" ? [[what, remedy]] : [];
  });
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
      "Members of the k0s cluster are updated gradually, and drained before they restart: " +
      "[cluster.md](cluster.md#how-members-change). The preview refuses a new `ip`, `hostName` " +
      "or `role` of a member. A role can be removed, and can change between `controller` and " +
      "`controller+worker`. The only controller can stop and restart with an outage of the API, " +
      "and needs a second one for the other changes: [cluster.md](cluster.md#small-clusters).",
    keyTable(isOfVm),
    "## Hypervisors\n\nThe columns show the effect on the VMs of the hypervisor.",
    keyTable(isOfHost),
    "## The site",
    keyTable(isOfSite),
    "## What cannot change",
    table(["what", "remedy"], refusals),
    `A volume never shrinks. A VM has one network card with one IPv4 address.`,
    "## When a live switch becomes a restart\n\nA VM restarts instead in these cases:",
    needs.map((need) => `- ${capital(need)}.`).join("\n"),
    "If the login before a live switch fails, `up` fails. The VM does not restart, and the " +
      "previous runner stays installed.",
    "`updatePolicy` of the VM:",
    table(["policy", "effect"], policies),
    "## The kinds of changes",
    table(
      ["kind", "what changes", "on the hypervisor", "if it is refused"],
      keysOf(KINDS).map(kindRow),
    ),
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
