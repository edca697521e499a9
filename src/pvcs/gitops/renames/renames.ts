/**
 * Decides which new PVC gets which data, and refuses a commit with which an app would run empty.
 *
 * An example: a commit renames the namespace `shop` to `store`. Flux deletes `shop/data`, and makes
 * `store/data`. Nothing ties the two together, so the owner must say what the new PVC gets:
 * 1. With `renamed-from: shop` on the namespace, it gets the volume of `shop/data`. That is then no
 *    loss. pvcs/provider/renames.ts hands the volume over.
 * 2. With `start-empty`, the two have nothing to do with each other.
 * 3. Without a word, the commit is refused. Names are not compared for likeness.
 *
 * The same holds for a PVC that returns while its released volume exists.
 */
import { pvcTitle, splitPvcTitle } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import type { OwedData } from "../../contract/owedData";
import { shortList } from "../../../contract/plural";
import { RENAMED_FROM, START_EMPTY } from "../../contract/renames";
import type { PvcRename } from "../../contract/renames";
import { listAt, textAt } from "../../../gitops/tree/json";
import type { JsonMap } from "../../../gitops/tree/json";
import { kubeKey, labelOf, objectLabel } from "../../../gitops/tree/objects";
import { needOf } from "../../../gitops/forecast/accidents";
import type { ChangeCandidate } from "../../../gitops/forecast/applications";
import { STATEFUL_SET, isEphemeralPvc } from "../../../gitops/forecast/workloads";
import { installedManifests } from "../../../gitops/forecast/dependents";
import type { FluxDraft } from "../../../gitops/forecast/draft";
import {
  HELM_RELEASE,
  NAMESPACE_KIND,
  PVC_KIND,
  idOf,
  isKind,
} from "../../../gitops/forecast/inventory";
import type { Ref } from "../../../gitops/forecast/inventory";
import { releaseTarget } from "../../../gitops/forecast/releases";
import { canOutlivePvc } from "../retention";
import {
  claimRef,
  isNamedAfterRelease,
  listPvcsOf,
  listFreeVolumes,
  listLeftPvcs,
  listNewMakers,
  listWanted,
  renameReplicaPvc,
} from "./apps";
import type { FreeVolumes, NewMaker } from "./apps";
import { OwnerWords, identityOf } from "./words";
import type { RenameWord } from "./words";

const NAMES_SHOWN = 10;

/** The records of owed data in the cluster, and what `reviewOpenRenames` makes of them. */
export interface OwedPvcs {
  records: readonly OwedData[];
  open: readonly PvcRename[];
}

export interface RenameForecast {
  renames: PvcRename[];
  /** The lines of the refusal, without its consequence. Empty: none. */
  refusal: string[];
}

/** A PVC that has data, or is to get some. */
interface Source {
  ref: Ref;
  /** Undefined: it waits for its data. */
  volume: string | undefined;
  /** The PVC that has the volume. It is another one while an earlier rename is open. */
  from: string;
}

interface Facts extends FreeVolumes {
  draft: FluxDraft;
  words: OwnerWords;
  sources: Source[];
  left: ReadonlyMap<string, JsonMap | undefined>;
  makers: readonly NewMaker[];
  /** The HelmReleases of the cluster. */
  releases: readonly JsonMap[];
  /** The PVCs for which another command has chosen the data. */
  chosen: readonly string[];
  /** By the new PVC. */
  renames: Map<string, PvcRename>;
}

/** Call it when the draft has all deletions. It takes those of renamed PVCs out of the losses. */
export async function forecastRenames(
  draft: FluxDraft,
  changed: readonly ChangeCandidate[],
  owed: OwedPvcs,
  directory: string,
): Promise<RenameForecast> {
  const words = await OwnerWords.read(draft, changed, directory);
  const makers = await listNewMakers(draft, changed);
  const renames = new Map(owed.open.map((one) => [one.claim, { ...one }]));
  let refusal: string[] = [];
  if (makers.length > 0 || words.renames.length > 0) {
    const free = await listFreeVolumes(draft);
    const waiting = owed.records
      .map(({ claim }) => pvcTitle(claim))
      .filter((one) => !renames.has(one));
    const left = await listLeftPvcs(draft);
    for (const { claim, step } of owed.open) if (step === "drop") left.set(claim, undefined);
    const sources = await listSources(draft, owed.open, waiting);
    const chosen = [...waiting, ...free.reserved.filter((one) => !renames.has(one))];
    const releases = await draft.live.list(HELM_RELEASE, "whole");
    const facts = { ...free, draft, words, sources, left, makers, releases, chosen, renames };
    await pairPvcs(facts);
    const returning = pairReleasedVolumes(facts);
    refusal = describeEmptyStarts(facts, returning);
  }
  for (const { claim, from, step } of renames.values()) {
    if (step !== "empty") forgetLoss(draft, step === "bring" ? from : claim);
  }
  const faults = [...words.faults];
  return { renames: [...renames.values()], refusal: faults.length > 0 ? faults : refusal };
}

const refOfTitle = (title: string): Ref => ({ ...PVC_KIND, ...splitPvcTitle(title) });

function forgetLoss(draft: FluxDraft, title: string): void {
  const id = idOf(refOfTitle(title));
  const others = draft.accidents.filter(({ ref }) => idOf(ref) !== id);
  draft.accidents.splice(0, Infinity, ...others);
  draft.losses.delete(id);
}

async function listSources(
  { live }: FluxDraft,
  open: readonly PvcRename[],
  waiting: readonly string[],
): Promise<Source[]> {
  const all = new Map<string, Source>();
  const add = (title: string, volume: string | undefined, from = title): unknown =>
    all.set(title, { ref: refOfTitle(title), volume, from });
  for (const pvc of await live.list(PVC_KIND, "whole")) {
    const volume = textAt(pvc, "spec", "volumeName");
    if (volume !== "" && !isEphemeralPvc(pvc)) add(labelOf(pvc), volume);
  }
  for (const { claim, volume, from, step } of open) if (step === "drop") add(claim, volume, from);
  for (const title of waiting) add(title, undefined);
  return [...all.values()];
}

/** The name that a word gives to a PVC. Undefined if it says nothing about that PVC. */
export function renamePvc(
  { ref, object, former }: Omit<RenameWord, "label">,
  old: Ref,
): Ref | undefined {
  if (isKind(ref, NAMESPACE_KIND)) {
    return old.namespace === former.name ? claimRef(ref.name, old.name) : undefined;
  }
  if (old.namespace !== former.namespace) return undefined;
  if (isKind(ref, PVC_KIND)) return old.name === former.name ? ref : undefined;
  const name = renameReplicaPvc(object, former.name, old.name);
  return name === undefined ? undefined : claimRef(ref.namespace, name);
}

interface Move {
  source: Source;
  to: Ref;
}

/** Gives each PVC with data the new name that the most specific word has for it. */
async function pairPvcs(facts: Facts): Promise<void> {
  const { draft, words } = facts;
  const claimed = new Map<Source, RenameWord>();
  const targets = new Set<string>();
  for (const word of words.renames) {
    const isRelease = isKind(word.ref, HELM_RELEASE);
    const release = isRelease ? await draft.live.find(word.former, "whole") : undefined;
    const moves = isRelease
      ? await listMovesOfRelease(facts, word, release)
      : listMoves(facts, word);
    for (const move of moves.filter(({ source, to }) => idOf(source.ref) !== idOf(to))) {
      const rival = claimed.get(move.source);
      if (rival?.ref.kind === word.ref.kind) {
        words.refuse(word.ref, `is the same as that of ${objectLabel(rival.ref)}`, "Remove one");
      }
      if (rival !== undefined || targets.has(idOf(move.to))) continue;
      claimed.set(move.source, word);
      targets.add(idOf(move.to));
      await addRename(facts, word, move, release ? identityOf(release) : objectLabel(word.former));
    }
  }
}

function listMoves(facts: Facts, word: RenameWord): Move[] {
  return facts.sources.flatMap((source) => {
    const to = renamePvc(word, source.ref);
    if (to === undefined) return [];
    return !isKind(word.ref, NAMESPACE_KIND) || isAppInNamespace(facts, source.ref, to)
      ? [{ source, to }]
      : [];
  });
}

/** False if the commit also removes or renames what has made the PVC, so nothing would use it. */
function isAppInNamespace({ draft, left }: Facts, old: Ref, to: Ref): boolean {
  const maker = left.get(pvcTitle(old));
  if (maker === undefined || draft.wanted.has(idOf(to))) return true;
  const ref = kubeKey(maker);
  // The tree tells nothing about what a person or an operator has made.
  if (!draft.listed.has(idOf(ref))) return true;
  if (isKind(ref, PVC_KIND)) return false;
  if (isKind(ref, HELM_RELEASE)) {
    return listWanted(draft, HELM_RELEASE).some((one) => isReleaseIn(one, maker, to.namespace));
  }
  const set = draft.wanted.get(idOf({ ...ref, namespace: to.namespace }))?.[0]?.content.object;
  return set !== undefined && renameReplicaPvc(set, ref.name, old.name) !== undefined;
}

/** A chart names its PVCs after its release, so only the same release name gives the same PVCs. */
function isReleaseIn(one: JsonMap, like: JsonMap, namespace: string): boolean {
  const { releaseName, targetNamespace } = releaseTarget(one);
  return releaseName === releaseTarget(like).releaseName && targetNamespace === namespace;
}

async function listMovesOfRelease(
  { draft, words, sources }: Facts,
  { ref, object }: RenameWord,
  old: JsonMap | undefined,
): Promise<Move[]> {
  if (old === undefined) return [];
  const own = (await listPvcsOf(draft, old)).map(idOf);
  const { targetNamespace } = releaseTarget(object);
  const moves = sources
    .filter((source) => own.includes(idOf(source.ref)))
    .map((source) => ({ source, to: claimRef(targetNamespace, source.ref.name) }));
  if (moves.length === 0 || isReleaseIn(object, old, targetNamespace)) return moves;
  const remedy = `Set spec.releaseName: ${releaseTarget(old).releaseName}`;
  words.refuse(ref, "cannot follow the PVCs of a chart to another release name", remedy);
  return [];
}

async function addRename(facts: Facts, word: RenameWord, move: Move, was: string): Promise<void> {
  const { draft, words, sources, chosen, makers, renames } = facts;
  const { source, to } = move;
  const claim = pvcTitle(to);
  const maker = makers.find((one) => one.namespace === to.namespace && makesPvc(one, to.name));
  if (chosen.includes(claim) || words.startsEmpty(maker?.ref ?? to, to.namespace)) return;
  const stated = draft.wanted.get(idOf(to))?.[0]?.content.object;
  const present = sources.find(({ ref }) => idOf(ref) === idOf(to))?.volume;
  const { volume, from } = source;
  const other = present ?? textAt(stated, "spec", "volumeName");
  if (other !== "" && other !== volume) {
    const command = ownCommand(`reattach ${volume ?? "VOLUME"} --pvc ${claim}`);
    draft.warnings.push(
      `${words.locate(word.ref, RENAMED_FROM)}: ${claim} has a volume already, and keeps it\n` +
        `  To give it that of ${from}, run when that PVC is gone: ${command}`,
    );
    return;
  }
  const fault = await whyUnmovable(draft, word, source);
  if (fault !== undefined || volume === undefined) {
    const command = ownCommand(`pvc restore ${source.ref.namespace}`);
    const [what, remedy] = fault ?? [`names ${from}, which waits for data`, `First run ${command}`];
    words.refuse(word.ref, what, remedy);
    return;
  }
  for (const one of renames.values()) if (one.volume === volume) one.step = "drop";
  const isCopied = stated === undefined && (await hasNoManifest(facts, source.ref));
  const origin = { from, by: identityOf(word.object), was };
  const isOpen = renames.has(claim);
  renames.set(claim, { claim, volume, ...origin, step: "bring", isCopied, isOpen });
}

/** Why the PVC cannot give up its volume, and the remedy. */
async function whyUnmovable(
  draft: FluxDraft,
  { ref, former, label }: RenameWord,
  source: Source,
): Promise<[string, string] | undefined> {
  const isNamespace = isKind(ref, NAMESPACE_KIND);
  const user = await needOf(draft, isNamespace ? former : source.ref);
  if (user !== undefined) {
    const remedy = isNamespace
      ? "Remove that, or move the annotation to the PVCs, StatefulSets and HelmReleases that move"
      : "Remove that from the tree, or remove the annotation";
    return [`would take the data of ${source.from}, but the tree still has ${user}`, remedy];
  }
  if (!(await canOutlivePvc(draft, refOfTitle(source.from)))) {
    const remedy = "Keep its PersistentVolume with the policy Retain, and its storage";
    return [`cannot bring the data of ${source.from}, because that is deleted too`, remedy];
  }
  const held = draft.whyHeld(label);
  if (held === "") return undefined;
  return [`cannot act while Kustomization ${label} is on hold: ${held}`, "Mend that first"];
}

/**
 * Whether we may make the new PVC. A StatefulSet takes one that exists, and would make its own only
 * when the previous replica is ready. Helm and operators accept only their own.
 */
async function hasNoManifest({ draft, left }: Facts, ref: Ref): Promise<boolean> {
  const maker = left.get(pvcTitle(ref));
  const isOfChart = maker !== undefined && isKind(kubeKey(maker), HELM_RELEASE);
  const manifests = isOfChart ? await installedManifests(draft, maker) : [];
  const owners = listAt(await draft.live.find(ref, "whole"), "metadata", "ownerReferences");
  return (
    manifests.every((one) => idOf(kubeKey(one)) !== idOf(ref)) &&
    owners.every((one) => textAt(one, "kind") === STATEFUL_SET.kind)
  );
}

const makesPvc = ({ pvcs, object }: NewMaker, name: string): boolean =>
  pvcs?.includes(name) ?? isNamedAfterRelease(object, name);

/**
 * Gives a new PVC that has a word the last released volume of its former name, or of its own.
 * Returns a line for each one that has such a volume, but no word. `start-empty` is none here: an
 * object that a revert brings back can have it from long ago.
 */
function pairReleasedVolumes(facts: Facts): string[] {
  const { words, makers, released, sources, chosen, renames } = facts;
  const settled = new Set([...chosen, ...renames.keys(), ...sources.map(({ from }) => from)]);
  const lines: string[] = [];
  for (const maker of makers) {
    const startsEmpty = words.startsEmpty(maker.ref, maker.namespace);
    const word = startsEmpty ? undefined : words.ofMaker(maker);
    for (const { volume, pvc: old } of released) {
      const to = (word && renamePvc(word, old)) ?? old;
      const claim = pvcTitle(to);
      const isMade = to.namespace === maker.namespace && makesPvc(maker, to.name);
      const isTaken = [...renames.values()].some((one) => one.volume === volume);
      // A PVC that exists has newer data than its released volumes.
      if (!isMade || isTaken || settled.has(claim) || settled.has(pvcTitle(old))) continue;
      settled.add(claim);
      if (word === undefined) {
        lines.push(`  ${words.locate(maker.ref)}: ${claim} had the released volume ${volume}`);
        lines.push(`    To start empty, first erase that: ${ownCommand(`purge ${volume}`)}`);
        continue;
      }
      const by = identityOf(word.object);
      const origin = { from: pvcTitle(old), by, was: to === old ? by : objectLabel(word.former) };
      const state = { step: "bring", isCopied: false, isOpen: false } as const;
      renames.set(claim, { claim, volume, ...origin, ...state });
    }
  }
  return lines;
}

/** The refusal if a PVC with data loses its app while a new one starts empty, or if one returns. */
function describeEmptyStarts(facts: Facts, returning: readonly string[]): string[] {
  const { words, sources, left, makers, chosen, renames } = facts;
  const brought = [...renames.values()].filter(({ step }) => step === "bring");
  const lost = sources
    .filter(({ ref }) => left.has(pvcTitle(ref)))
    .filter(({ volume }) => !brought.some((one) => one.volume === volume))
    .map(({ ref }) => pvcTitle(ref));
  const decided = [...chosen, ...renames.keys()];
  const empty: string[] = [];
  for (const maker of lost.length === 0 ? [] : makers) {
    const { ref, namespace, pvcs, isNew } = maker;
    if (!isNew || words.startsEmpty(ref, namespace)) continue;
    if (isKind(ref, NAMESPACE_KIND)) {
      const isUnclear = !words.ofNamespace(maker) && lost.some((one) => isOfOperator(facts, one));
      if (isUnclear) empty.push(`  ${words.locate(ref)}: any PVC in it would start empty`);
      continue;
    }
    const titles = pvcs?.map((name) => pvcTitle({ namespace, name }));
    const open = titles?.filter((one) => !decided.includes(one));
    const isGrown = isKind(ref, STATEFUL_SET) && hasRenamedReplica(maker, brought);
    if (open ? open.length === 0 || isGrown : continues(facts, maker)) continue;
    const names = open ? shortList(NAMES_SHOWN, open) : "any PVC of its chart";
    empty.push(`  ${words.locate(ref)}: ${names} would start empty`);
    refuseMistypedWord(facts, maker, lost);
  }
  if (empty.length + returning.length === 0) return [];
  return [
    "An app would start without its data.",
    ...(empty.length > 0 ? [`  This commit leaves ${shortList(NAMES_SHOWN, lost)} behind`] : []),
    ...empty,
    ...returning,
    "Add one of these annotations to each such object, or to its Namespace:",
    `  ${RENAMED_FROM}: FORMER_NAME   brings the data. If it returns, write its own name`,
    ...(empty.length > 0 ? [`  ${START_EMPTY}: "true"`] : []),
    ...words.inherited.map(
      (ref) =>
        `${objectLabel(ref)} has ${START_EMPTY} from before. Remove it in an earlier commit.`,
    ),
    `A HelmRelease must also keep its release name: ${DOCS}/gitops.md#rename-an-app`,
  ];
}

/** Whether no object of the tree has made this PVC. */
function isOfOperator({ draft, left }: Facts, pvc: string): boolean {
  const maker = left.get(pvc);
  return maker === undefined || !draft.listed.has(idOf(kubeKey(maker)));
}

/** A word that finds no data is harmless in a new cluster, but not beside PVCs that are left. */
function refuseMistypedWord(facts: Facts, maker: NewMaker, lost: readonly string[]): void {
  const { words, sources, renames } = facts;
  const word = words.ofMaker(maker);
  if (word === undefined) return;
  const { ref, object, former } = word;
  const isRight = isKind(ref, NAMESPACE_KIND)
    ? sources.some((one) => one.ref.namespace === former.name)
    : [...renames.values()].some(({ by }) => by === identityOf(object));
  if (isRight) return;
  const remedy = `Correct the name. These PVCs lose their app: ${shortList(NAMES_SHOWN, lost)}`;
  words.refuse(ref, `names ${objectLabel(former)}, which has no data for it`, remedy);
}

/** Whether a renamed StatefulSet only has more replicas than before. */
function hasRenamedReplica({ pvcs = [], namespace }: NewMaker, brought: PvcRename[]): boolean {
  const template = (title: string): string => title.replace(/-\d+$/, "-");
  const known = brought.map(({ claim }) => template(claim));
  return pvcs.every((name) => known.includes(template(pvcTitle({ namespace, name }))));
}

/** Whether a new release is one that the owner has moved, with whatever PVCs it had. */
function continues({ words, renames, releases, chosen }: Facts, maker: NewMaker): boolean {
  const { object, namespace } = maker;
  if ([...renames.values()].some(({ by }) => by === identityOf(object))) return true;
  // A recovery has decided its data.
  const decided = chosen.map(splitPvcTitle).filter((one) => one.namespace === namespace);
  if (decided.some(({ name }) => makesPvc(maker, name))) return true;
  const former = words.ofNamespace({ namespace })?.former.name;
  return former !== undefined && releases.some((old) => isReleaseIn(old, object, former));
}
