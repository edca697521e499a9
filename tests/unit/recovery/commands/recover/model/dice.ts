/** Random choices that follow from a seed. */
export class Dice {
  constructor(private seed: number) {}

  random() {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
    return (Math.imul(this.seed ^ (this.seed >>> 15), 2246822519) >>> 0) / 2 ** 32;
  }

  chance(share: number) {
    return this.random() < share;
  }

  pickIfAny<T>(all: readonly T[]) {
    return all[Math.floor(this.random() * all.length)];
  }

  pick<T>(all: readonly T[]): T {
    const one = this.pickIfAny(all);
    if (one === undefined) throw new Error("there is nothing to pick");
    return one;
  }
}
