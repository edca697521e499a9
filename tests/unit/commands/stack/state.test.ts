/** The hosts of a stack, from its state or its site. */
import { mkdirSync, writeFileSync } from "node:fs";
import { parseStackExport, readStackState } from "../../../../src/commands/stack/state";
import type { EmptyStateFallback } from "../../../../src/commands/stack/state";
import { makeStdioTerminal } from "../../../../src/commands/terminal/terminal";
import { SITE } from "../../site/cases";
import { SITE as CLUSTER_SITE } from "../../site/cluster/cases";
import { place, useStandIns } from "../../cli/standIns";

useStandIns();

test.each([{ deployment: {} }, { deployment: { resources: [] } }])(
  "after `pulumi destroy`, the hosts are those of the site: %j",
  async (state) => {
    writeFileSync(place("outputs"), JSON.stringify(state));
    writeFileSync(place("Pulumi.yaml"), "name: site\n");
    mkdirSync(place("stacks"), { recursive: true });
    writeFileSync(place("stacks/prod.yaml"), SITE);
    expect(
      await readStackState(makeStdioTerminal(), { directory: place(""), stack: "me/site/prod" }),
    ).toMatchObject({
      config: { hosts: { hv1: { address: "10.0.0.1" } } },
      resources: [],
      // Objects on the hosts belong to this stack if their URN begins like this.
      prefix: "urn:pulumi:prod::site::",
    });
  },
);

test("an empty state has the cluster of the site only for a caller that asks for it", async () => {
  writeFileSync(place("outputs"), JSON.stringify({ deployment: {} }));
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  mkdirSync(place("stacks"), { recursive: true });
  writeFileSync(place("stacks/prod.yaml"), CLUSTER_SITE);
  const clusterWith = async (fromSite?: EmptyStateFallback) =>
    (
      await readStackState(
        makeStdioTerminal(),
        { directory: place(""), stack: "me/site/prod" },
        fromSite,
      )
    ).config.cluster;
  expect(await clusterWith("hosts and cluster")).toMatchObject({
    members: { kc1: { host: "hv1", role: "controller" } },
  });
  expect(await clusterWith()).toBeUndefined();
});

test("a stack with two Sites has the hosts of both, and the cluster of one", () => {
  const hop = { address: "192.0.2.1", user: "root", hostKey: "ssh-ed25519 AAAA" };
  const type = "pulumi:providers:microvm";
  const siteOf = (name: string, hosts: object, more: object): object => {
    const inputs = { hosts: JSON.stringify(hosts), agent: "false", ...more };
    return { urn: `urn:pulumi:prod::site::${type}::${name}`, type, inputs };
  };
  const cluster = JSON.stringify({ name: "production", drain: {}, members: {} });
  // hv1 has moved to the first Site. Both have hv3.
  const [a, b] = [
    { hv1: hop, hv3: { ...hop, user: "a" } },
    { hv1: { ...hop, retired: true }, hv2: hop, hv3: { ...hop, user: "b" } },
  ];
  const resources = [
    siteOf("a", a, { cluster, identityFiles: '["/a"]', privateKey: "a" }),
    siteOf("b", b, { identityFiles: '["/b"]', privateKey: "b" }),
  ];
  expect(parseStackExport(JSON.stringify({ deployment: { resources } }))?.config).toMatchObject({
    hosts: { hv1: { retired: false }, hv2: { retired: false }, hv3: { user: "a" } },
    privateKey: "a",
    cluster: { name: "production" },
    identityFiles: ["/a", "/b"],
  });
});
