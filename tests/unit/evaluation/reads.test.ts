/** Which reads in Nix's messages count for which system. */
import { NixReadCollector } from "../../../src/evaluation/reads";

const PROBE = "copied source '«repository»/nix/flake.nix' -> '/nix/store/a-flake.nix'";
const DERIVATION = "instantiated 'etc' -> '/nix/store/a-etc.drv'";
const traced = (...read: [string, string, boolean]): string =>
  `trace: pulumi-microvm reads ${JSON.stringify(read)}`;

/** The reads of the last system, from the messages of the outline and of each system. */
function lastReads(...systems: string[][]): string[] | undefined {
  const collector = new NixReadCollector("nix/flake.nix");
  const all = systems.map((messages) => {
    for (const text of messages) collector.accept(text);
    return collector.finish().reads.map(({ kind, name }) => `${kind} ${name}`);
  });
  return all.at(-1);
}

test("a system inherits earlier reads, but own modules only if it can read other systems", () => {
  const first = [DERIVATION, traced("import", "kc1.nix", true), traced("type", "flag", false)];
  expect(lastReads([PROBE], first, [])).toEqual(["tree nix/flake.nix", "type flag"]);
  expect(lastReads([PROBE], first, [traced("site", "", false)])).toContain("import kc1.nix");
});

test.each([PROBE, DERIVATION])("a log with only `%s` makes all files count", (message) => {
  expect(lastReads([message], [])).toContain("all ");
});
