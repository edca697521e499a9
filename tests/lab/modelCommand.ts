/** Commands of the model tests: sequences on one real lab, which is checked after each of them. */
import * as fc from "fast-check";

/** What the commands act on. */
export interface Checked {
  check: () => Promise<void>;
}

export class Command<World extends Checked> implements fc.AsyncCommand<object, World> {
  constructor(
    private readonly text: string,
    private readonly act: (world: World) => Promise<unknown>,
  ) {}

  check(): boolean {
    return true;
  }

  async run(_: object, world: World): Promise<void> {
    await this.act(world);
    await world.check();
  }

  toString(): string {
    return this.text;
  }
}

/** Sequences of exactly this length. Those of `fc.commands` can be empty, or take an hour. */
export const sequencesOf = <World extends Checked>(
  commands: fc.Arbitrary<Command<World>>[],
  length: number,
): fc.Arbitrary<Command<World>[]> =>
  fc.noBias(fc.array(fc.oneof(...commands), { minLength: length, maxLength: length }));
