/** `cluster.mirrors`, and the lines that `init` proposes for it. */
import { parse } from "yaml";
import { imageCacheProposal } from "../../../../src/temporaryClusters/commands/init/imageCache";
import { renderSiteJson } from "../../../../src/site/siteJson";
import { parseSite, plainLabSite } from "../../../siteFiles";
import { faultsOf } from "../cases";
import { textWith } from "../network/site";

function siteText(mirrors?: unknown): string {
  const site = plainLabSite();
  if (mirrors !== undefined) site.setIn(["cluster", "mirrors"], site.createNode(mirrors));
  return site.toString();
}

const model = (mirrors?: unknown) => parseSite(siteText(mirrors), "stacks/lab.yaml");

test("only the workers get them, and older modules refuse the site", () => {
  const stated = {
    "docker.io": "http://a/",
    "b:5000": ["http://c", "http://[::1]:5", "http://c/"],
  };
  const unretained = siteText(stated).replace(/^cluster:\n/m, "$&  retainVolumes: false\n");
  const json: unknown = JSON.parse(renderSiteJson(parseSite(unretained, "stacks/lab.yaml")));
  const mirrors = { "docker.io": ["http://a"], "b:5000": ["http://c", "http://[::1]:5"] };
  expect(json).toMatchObject({ version: 7, machines: { kw1: { cluster: { mirrors } } } });
  expect(json).not.toHaveProperty("machines.kc1.cluster.mirrors");
});

test.each([{}, { "docker.io": [] }])("%j changes no system", (mirrors) => {
  expect(renderSiteJson(model(mirrors))).toBe(renderSiteJson(model()));
});

test.each([
  ["https://docker.io", "http://a", "is not the name of a registry"],
  ["_default", "http://a", "is not the name of a registry"],
  ["../a.b", "http://a", "is not the name of a registry"],
  ["registry-1.docker.io", "http://a", "write docker.io"],
  ["docker.io", "mirror.example.org", "with its scheme"],
  ["docker.io", 'http://a/"]', "is not the URL"],
  ["docker.io", "http://a:99999", "is not the URL"],
  ["docker.io", "https://me:hunter2@a", "has a login"],
])("%s: %s has one fault", (registry, url, reason) => {
  const faults = faultsOf(siteText({ [registry]: url }));
  expect(faults).toEqual([expect.stringContaining(reason)]);
  expect(faults[0]).toMatch(/^\S+:\d+:\d+ cluster\.mirrors/);
  expect(faults[0]).not.toContain("hunter2");
});

describe("init's proposal", () => {
  test("is accepted by the site, and then ends", () => {
    const text = imageCacheProposal(model()) ?? "";
    expect(text).toContain('imageCache.address = "198.18.0.11/24";');
    const followed = model(parse(text.split("mirrors:\n")[1]));
    expect(followed.cluster?.mirrors?.["docker.io"]).toEqual(["http://198.18.0.11:5001"]);
    expect(imageCacheProposal(followed)).toBeUndefined();
  });

  test("on a rented server has the address of the nat network", () => {
    const site = parseSite(textWith({}), "stacks/x.yaml");
    const vms = site.vms.map((vm) => ({ ...vm, role: "worker" as const }));
    expect(imageCacheProposal({ ...site, vms })).toContain('address = "10.0.0.1/24";');
    expect(imageCacheProposal(site)).toBeUndefined();
  });
});
