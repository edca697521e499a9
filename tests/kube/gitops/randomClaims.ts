/** Random edits of a tree with claims, and accidents between them. No file may be lost. */
import { pvcTitle, getPvc } from "../../../src/clients/kube/volumes";
import type { PvcName } from "../../../src/clients/kube/volumes";
import { dig, textAt } from "../../../src/gitops/tree/json";
import { KUSTOMIZATION } from "../../../src/gitops/forecast/inventory";
import type { RealFlux } from "../../../dev/lab/realFlux/controllers";
import { FluxTree } from "../../../dev/lab/realFlux/tree";
import { readRetention } from "../../../src/pvcs/commands/releasedVolumes";
import { retainVolumes } from "../../../src/pvcs/clients/retain";
import { stepsUpTo } from "../../sample";
import { accidentsIn } from "../accidents";
import type { Accident } from "../accidents";
import { reattachOne } from "../reattach";
import { claimOf } from "../storage";
import type { Storage } from "../storage";
import { RandomTree } from "./randomTree";

const CLAIM = { apiVersion: "v1", kind: "PersistentVolumeClaim" };

export interface RandomRun {
  run: number;
  rounds: number;
  /** The value of `cluster.retainVolumes`. */
  hasKey: boolean;
}

/** Throws `the file of CLAIM is gone` if one that was written before an `up` is lost. */
export async function deleteRandomClaims(
  flux: RealFlux,
  storage: Storage,
  { run, rounds, hasKey }: RandomRun,
): Promise<void> {
  const namespace = `claims${run}`;
  const tree = new FluxTree(flux, namespace);
  const model = new RandomTree(tree, run, (name) => claimOf({ namespace, name }));
  const pushed = { namespace, name: "pushed" };
  const push = (...fixed: PvcName[]): Promise<void> => {
    const files = model.files();
    const root = [...(files["root"] ?? []), ...fixed.map((one) => claimOf(one))];
    return tree.edit({ ...files, root }).push();
  };
  const accidents: Accident[] = [
    ...Object.values(accidentsIn(storage, namespace)),
    { claim: pushed, make: () => push(pushed), happen: () => push() },
  ];
  /** Volume -> its claim. Its file has the name of the volume. */
  const written = new Map<string, PvcName>();
  const expectFile = (volume: string, claim: PvcName): void => {
    if (storage.fileIn(volume) !== volume) throw new Error(`the file of ${claim.name} is gone`);
  };
  /** The name of the claim if only this volume can be meant, as a user would type it. */
  const shortestName = async (volume: string, claim: PvcName): Promise<string> => {
    const { released } = await readRetention(storage.objects, hasKey);
    const isOnly = released.filter((one) => one.claim === pvcTitle(claim)).length === 1;
    const isReplaced = released.some((one) => one.name === volume && one.replacedBy !== undefined);
    return isOnly && !isReplaced ? pvcTitle(claim) : volume;
  };
  const giveBack = async (
    name: string,
    volume: string,
    claim: PvcName,
    make: () => Promise<unknown>,
  ): Promise<void> => {
    const limits = { deadline: Date.now() + 150_000, signal: new AbortController().signal };
    if (!(await reattachOne(flux.api, limits, { name })).isBound) await make();
    expect(await storage.read(claim)).toBe(volume);
  };

  await push(pushed);
  for (const { make } of accidents) await make();
  for (const round of stepsUpTo(rounds)) {
    const ofTree = (await tree.list(CLAIM)).filter(
      (one) => !dig(one, "metadata", "deletionTimestamp"),
    );
    const present = ofTree.map((one) => ({ namespace, name: textAt(one, "metadata", "name") }));
    for (const claim of [...present, ...accidents.map((one) => one.claim)]) {
      const volume = await storage.volumeOf(claim);
      written.set(await storage.write(claim, volume), claim);
    }
    // An up: it retains the volumes, and pushes whatever the forecast says.
    if (hasKey) await retainVolumes(storage.objects);
    for (let edits = 0; edits < 3; edits++) model.edit();
    await push(pushed);

    // Each kind of accident happens within two rounds.
    for (const { claim, make, happen } of accidents.filter((_, index) => (index + round) % 2)) {
      const volume = await storage.volumeOf(claim);
      await happen();
      await storage.awaitRelease(volume);
      expectFile(volume, claim);
      // The owner may be faster than the command, and make an empty claim.
      if (model.pick([true, false])) await make().then(() => storage.volumeOf(claim));
      await giveBack(await shortestName(volume, claim), volume, claim, make);
    }
    // Flux applies the claims that the command has made again.
    await push(pushed);
    expect(JSON.stringify(await tree.list(KUSTOMIZATION))).not.toContain("immutable");
  }

  for (const [volume, claim] of written) {
    const now = await getPvc(storage.objects, claim);
    if (now?.spec.volumeName === volume && now.metadata.deletionTimestamp === undefined) {
      expectFile(volume, claim);
      continue;
    }
    await storage.awaitRelease(volume);
    expectFile(volume, claim);
    // The name of the claim would mean another volume that this loop has reserved for it.
    await giveBack(volume, volume, claim, () => storage.apply(claimOf(claim)));
  }
}
