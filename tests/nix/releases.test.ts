/** The flake still accepts what users of each release have written. */
import { nixOffers, offers } from "../../dev/lab/release/offers";
import type { Offers } from "../../dev/lab/release/offers";
import { checkout } from "../../dev/lab/paths";
import { Recording } from "../../dev/lab/release/recording";
import { releasesWith } from "../releases";
import { evaluate } from "./nix";

const NIX = "offers/nix.json";

/** Options that have gone since the release. The changelog says what replaces them. */
const REMOVED: string[] = [];

/** Whether an offer such as `optional boolean` accepts all that the released one accepted. */
function accepts(now: string | undefined, released: string): boolean {
  const type = released.replace(/^(optional|required) /, "");
  const wider = [released, `optional ${type}`, `optional null or ${type}`];
  if (now === undefined) return false;
  return (
    wider.includes(now) ||
    now === "optional" ||
    hasHigherLimit(now, released) ||
    hasMoreValues(now, released)
  );
}

function hasMoreValues(now: string, released: string): boolean {
  const isEnum = [now, released].every((offer) => offer.includes(" one of "));
  return isEnum && released.split(" ").every((word) => now.split(" ").includes(word));
}

function hasHigherLimit(now: string, released: string): boolean {
  const [is, was] = [now, released].map((offer) => /^(.* between \d+ and )(\d+)$/.exec(offer));
  return is?.[1] === was?.[1] && Number(is?.[2]) > Number(was?.[2]);
}

describe.each(releasesWith(NIX))("the outputs, arguments and options of %s", (_, recording) => {
  const released = recording.readJson(NIX, offers);
  let now: Offers;
  beforeAll(async () => {
    now = await nixOffers(checkout);
  });

  test("are still there", () => {
    const broken = Object.entries(released).filter(
      ([name, was]) => !REMOVED.includes(name) && !accepts(now[name], was),
    );
    expect(broken.map(([name]) => name)).toEqual([]);
  });

  test("are all that is required", () => {
    const added = Object.entries(now).filter(([name]) => !(name in released));
    // An option within a new optional one is required only of those who use that.
    const isWithinNew = (name: string): boolean =>
      added.some(([outer, offer]) => name.startsWith(`${outer}.`) && offer.startsWith("optional"));
    expect(
      added.filter(([name, offer]) => offer.startsWith("required") && !isWithinNew(name)),
    ).toEqual([]);
  });
});

/** `expression` for the configuration `c` of kc1 in the site of a release, with a user's module. */
const ofKc1 = (recording: Recording, module: string, expression: string): unknown =>
  evaluate(
    `let c = (t.systems site { machines.kc1 = { ${module} }; }).machines.kc1; in ${expression}`,
    recording.read("site.json"),
  );

test.each(releasesWith("site.json"))("the site.json of %s has no faults", (_, recording) => {
  const failing = "map t.failing (builtins.attrValues (t.systems site { }).machines)";
  expect(evaluate(`builtins.concatLists (${failing})`, recording.read("site.json"))).toEqual([]);
});

describe("a user of eafcc107", () => {
  const recording = new Recording("eafcc107");
  const said = (module: string): unknown =>
    ofKc1(recording, module, "{ inherit (c) warnings; errors = t.failing c; }");
  const noCluster: unknown = expect.stringMatching(
    /^kc1: .* set cluster, with name and k0sVersion/,
  );

  test("keeps the k0s and the network of a role without a cluster, with a warning", () => {
    expect(said("")).toEqual({ warnings: [noCluster], errors: [] });
    const k0s = `with c.services.k0s; {
      inherit enable clusterName;
      package = package.name;
      balances = spec.network.nodeLocalLoadBalancing.enabled;
    }`;
    const kept = { enable: true, clusterName: "k0s", package: "k0s-1.35.5+k0s.0", balances: false };
    expect(ofKc1(recording, "", k0s)).toEqual(kept);
  });
});
