/** The MACs of VMs that state none, as the site file alone gives them. */
import { parseSite } from "../../../siteFiles";
import { SITE, testFaults } from "../cases";

const bare = (site: string): string => site.replace(/ {4}mac: .*\n/g, "");
const macsOf = (text: string): string[] => parseSite(text, "x.yaml").vms.map(({ mac }) => mac);
const [first = "", second = ""] = macsOf(bare(SITE));

test("they are locally administered, and never change between releases", () => {
  expect([first, second]).toEqual(["02:a5:53:ca:72:08", "02:93:71:00:0b:d4"]);
});

test("they depend on neither the address nor other VMs, and follow a rename", () => {
  expect(macsOf(bare(SITE).replace("192.0.2.31", "192.0.2.99"))).toEqual([first, second]);
  expect(macsOf(bare(SITE).replace("  kw1:", "  kw0:"))[1]).toBe(second);
  const renamed = bare(SITE).replace("  kw1:", "  a:\n    renamedFrom: kw1");
  expect(macsOf(renamed)).toEqual([first, second]);
});

test("they avoid stated ones", () => {
  const text = bare(SITE).replace("  kw2:", `  kw2:\n    mac: "${first.toUpperCase()}"`);
  const [derived, stated] = macsOf(text);
  expect(stated).toBe(first);
  expect(derived).not.toBe(first);
});

testFaults([
  [
    "an import without a MAC",
    (site) => bare(site).replace("  kw1:", "  kw1:\n    import: true"),
    "vms.kw1.mac: is missing, but a VM with import: true",
  ],
]);
