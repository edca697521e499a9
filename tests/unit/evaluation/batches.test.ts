/** How systems are divided among Nix processes, and which process gives way. */
import {
  NIX_MEMORY_VARIABLE,
  readNixLimits,
  batchSystems,
  pickNixBatchToStop,
} from "../../../src/evaluation/batches";

test.each([
  [30, 3072, 16, [30]],
  [30, 16384, 16, [6, 6, 6, 6, 6]],
  [30, 8192, 1, [30]],
  [30, 512, 16, [30]],
  [7, 16384, 16, [3, 2, 2]],
  [3, 8192, 16, [3]],
  [0, 8192, 16, [0]],
])("%i systems with %i MiB and %i cores are split into %j", (count, memoryMiB, cores, sizes) => {
  const systems = Array.from({ length: count }, (_, index) => index);
  const lists = batchSystems(systems, { memoryMiB, cores });
  expect(lists.map(({ length }) => length)).toEqual(sizes);
  expect(lists.flat()).toEqual(systems);
});

test("the limit is 3 GiB, unless the variable gives a number", () => {
  expect(readNixLimits({}).memoryMiB).toBe(3072);
  expect(readNixLimits({ [NIX_MEMORY_VARIABLE]: "8192" }).memoryMiB).toBe(8192);
  for (const text of ["8GiB", "0", "-1"]) {
    expect(() => readNixLimits({ [NIX_MEMORY_VARIABLE]: text })).toThrow(
      `${NIX_MEMORY_VARIABLE} is "${text}"`,
    );
  }
});

test.each([
  ["none within the limit", [1400, 1400], [1, 1], undefined],
  ["the largest near the limit", [1400, 1600], [1, 1], 1],
  ["one that has finished a system", [1000, 2000], [1, 0], 0],
  ["the smallest if none has", [1600, 1400], [0, 0], 1],
  ["not the only one in its first system", [4000], [0], undefined],
])("stops %s", (_, sizes, done, expected) => {
  const uses = sizes.map((memoryMiB, id) => ({ batch: { id, done: done[id] ?? 0 }, memoryMiB }));
  expect(pickNixBatchToStop(uses, 3072)?.id).toBe(expected);
});
