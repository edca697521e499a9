/** Example keys, and addresses that the bridge may replace. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../../../dev/lab/paths";
import { parseSiteWithWarnings } from "../../../../src/site/load";
import { formatSiteIssue } from "../../../../src/site/parse/issues";
import { PAGES, read } from "../../../documents";
import { KEY, SITE } from "../cases";

const load = (text: string) => parseSiteWithWarnings(text, "stacks/x.yaml");

describe("example keys", () => {
  test("are named with their positions, until they are replaced", () => {
    const template = readFileSync(join(checkout, "templates/site/stacks/prod.yaml"), "utf8");
    expect(load(template).examples.map(formatSiteIssue)).toEqual([
      expect.stringMatching(/^stacks\/x.yaml:\d+:7 ssh.operatorKeys.*example key.*your public key/),
      expect.stringMatching(/^stacks\/x.yaml:\d+:16 hypervisors.hv1.ssh.hostKey: is an example/),
    ]);
    expect(load(template.replaceAll(/ssh-ed25519 \S+/g, KEY)).examples).toEqual([]);
  });

  test("include each key that we publish, also for a jump host", () => {
    const files = [
      ...PAGES,
      "examples/recipes/one-vm.yaml",
      "stacks/example-production.yaml",
      "templates/site/stacks/prod.yaml",
    ];
    const keys = new Set(files.flatMap((file) => read(file).match(/ssh-ed25519 \S{68}/g) ?? []));
    expect(keys.size).toBeGreaterThan(1);
    for (const key of keys) {
      const { examples } = load(SITE.replace(KEY, key));
      const paths = examples.map(({ path }) => path.join("."));
      expect([key, paths]).toEqual([key, ["ssh.jumpHosts.bastion.hostKey"]]);
    }
  });
});

describe("an address beside hostIp", () => {
  const warnings = (address: string, more = ""): string[] =>
    load(SITE.replace("address: 10.0.0.1", `address: "${address}"${more}`)).lockOuts.map(
      formatSiteIssue,
    );

  test.each(["203.0.113.7", "2001:db8::7", "192.0.2.12"])("causes a warning: %s", (address) => {
    expect(warnings(address)).toEqual([
      expect.stringContaining(
        `hv1.address: is not the address of hostIp. If ${address} is on eno1`,
      ),
    ]);
    expect(warnings(address, "\n    system: { allowLockOut: true }")).toEqual([]);
  });

  test.each(["192.0.2.11", "10.0.0.1", "100.64.0.1", "fd00::1", "127.0.0.1", "hv1.example.org"])(
    "causes none: %s",
    (address) => expect(warnings(address)).toEqual([]),
  );
});
