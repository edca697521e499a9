/** Moves through a site file that has passed the schema, if necessary without its faults. Pure. */
import { isJsonMap } from "../../contract/json";
import type { Path } from "./issues";

/** The values that the file lacks because they are faulty. */
export interface FaultyYamlPaths {
  /** Whether the value at the path, or a value that contains it, is faulty. */
  at: (path: Path) => boolean;
  /** Also true if a value inside it is faulty. */
  below: (path: Path) => boolean;
}

/** A path in the file, and what the file has there. */
export class Cursor {
  constructor(
    readonly path: Path,
    /** Undefined if the file does not state it, or if it is faulty. */
    readonly value: unknown,
    private readonly faults: FaultyYamlPaths,
  ) {}

  /** The value in the file is faulty, and has its own issue. */
  get isFaulty(): boolean {
    return this.value === undefined && this.faults.at(this.path);
  }

  get isStated(): boolean {
    return this.value !== undefined || this.isFaulty;
  }

  get hasFaultBelow(): boolean {
    return this.faults.below(this.path);
  }

  /** The keys of a map. Sorted, so that the order in the file changes nothing. */
  get names(): string[] {
    return isJsonMap(this.value) ? Object.keys(this.value).sort() : [];
  }

  get items(): Cursor[] {
    const items: unknown[] = Array.isArray(this.value) ? this.value : [];
    return items.map((item, index) => new Cursor([...this.path, index], item, this.faults));
  }

  /** `constructor` and the like are valid names too. */
  at(key: string): Cursor {
    const { path, value, faults } = this;
    const below = isJsonMap(value) && Object.hasOwn(value, key) ? value[key] : undefined;
    return new Cursor([...path, key], below, faults);
  }

  /** The same place with another value, which must pass the schema too. */
  with(value: unknown): Cursor {
    return new Cursor(this.path, value, this.faults);
  }

  /** The result of `resolve`, if the file has a value here. */
  ifPresent<T>(resolve: (place: Cursor) => T): T | undefined {
    return this.value === undefined ? undefined : resolve(this);
  }
}

/** The target of a reference that is not stated. It has no values. */
export const NULL_CURSOR = new Cursor([], undefined, { at: () => false, below: () => false });

/** The target of a faulty reference. Each of its values counts as faulty. */
export const FAULTY_CURSOR = new Cursor([], undefined, { at: () => true, below: () => true });
