/** A tree of nested Kustomizations and ConfigMaps or claims, and its random edits. */
import fc from "fast-check";
import { helmMerge } from "../../../src/gitops/tree/json";
import type { JsonMap } from "../../../src/gitops/tree/json";
import type { FluxTree } from "../../../dev/lab/realFlux/tree";

/** A ConfigMap, or with `path` a Kustomization. `directory` has its manifest. */
interface Item {
  name: string;
  directory: string;
  path?: string;
  content: JsonMap;
  marks?: JsonMap;
}

const MARKS = [{}, { prune: "disabled" }, { ssa: "IfNotPresent" }, { reconcile: "Disabled" }].map(
  (marks) =>
    Object.entries(marks).map(
      ([key, text]) => [`kustomize.toolkit.fluxcd.io/${key}`, text] as const,
    ),
);
const SPECS: JsonMap[] = [
  ...[{}, {}, { prune: false }, { suspend: true }, { deletionPolicy: "Orphan" }],
  { prune: false, deletionPolicy: "Delete" },
];

export class RandomTree {
  private items: Item[] = [];
  private readonly directories = ["root"];
  private readonly numbers: number[];
  private count = 0;

  /** `claim`: makes the claim that takes the place of each ConfigMap. */
  constructor(
    private readonly tree: FluxTree,
    run: number,
    private readonly claim?: (name: string) => JsonMap,
  ) {
    const seed = (fc.readConfigureGlobal().seed ?? 0) + run;
    this.numbers = fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 5000 });
    for (let index = 0; index < 4; index++) this.addKustomization();
  }

  /** Changes, removes, moves, renames, marks or adds one item. */
  edit(): void {
    if (this.items.length === 0) this.addKustomization();
    const kustomizations = this.items.filter(({ path }) => path !== undefined);
    const item = this.pick([...this.items, ...kustomizations]);
    // A Kustomization moves only to an older directory, so it never contains itself.
    const above = this.directories.slice(
      0,
      item.path ? this.directories.indexOf(item.path) : undefined,
    );
    this.pick<() => unknown>([
      () => (item.content = item.path ? this.pick(SPECS) : { value: this.name() }),
      () => (this.items = this.items.filter((one) => one !== item)),
      () => (item.directory = this.pick(above)),
      () => (item.name = this.name()),
      () => item.path ?? (item.marks = this.marks()),
      () => (item.path ? this.addKustomization() : this.addMap(item.directory)),
    ])();
  }

  files(): Record<string, JsonMap[]> {
    const objectOf = ({ name, path, content, marks = {} }: Item): JsonMap =>
      path === undefined
        ? helmMerge(this.claim?.(name) ?? this.tree.map(name, content), { metadata: marks })
        : this.tree.kustomization(name, { path, ...content });
    const objectsIn = (directory: string) =>
      this.items.filter((one) => one.directory === directory).map(objectOf);
    return Object.fromEntries(this.directories.map((one) => [one, objectsIn(one)]));
  }

  private addKustomization(): void {
    const name = this.name();
    const directory = this.pick(["root", ...this.directories]);
    this.items.push({ name, path: name, directory, content: this.pick(SPECS) });
    this.directories.push(name);
    this.addMap(name);
    this.addMap(name);
  }

  private addMap(directory: string): void {
    const marks = this.pick([{}, this.marks()]);
    this.items.push({ name: this.name(), directory, content: { value: "a" }, marks });
  }

  private marks(): JsonMap {
    return { [this.pick(["labels", "annotations"])]: Object.fromEntries(this.pick(MARKS)) };
  }

  private name(): string {
    return `n${++this.count}`;
  }

  pick<T>(choices: readonly T[]): T {
    const choice = choices[(this.numbers.pop() ?? NaN) % choices.length];
    if (choice === undefined) throw new Error("no random number is left");
    return choice;
  }
}
