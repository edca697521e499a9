/** Secrets of the stack are checked before any resource is registered. */
import * as pulumi from "@pulumi/pulumi";
import { readSiteGitOps } from "../../../../components/gitops/siteGitOps";
import type { GitOpsModel } from "../../../../src/site/gitops/model";

const chart = { repository: "https://charts", name: "gitea", version: "12.4.0" };
const release = { chart, namespace: "gitea", releaseName: "gitea", values: {} };
const model: GitOpsModel = {
  branch: "main",
  settings: {},
  seeds: [
    { name: "gitea", helmReleases: [], releases: [release], timeoutSeconds: 60, node: "kw1" },
  ],
};

const reading = (config: Record<string, string>) => {
  pulumi.runtime.setAllConfig(config);
  return readSiteGitOps(model, { vms: [], hypervisors: [] });
};

beforeEach(async () => {
  await pulumi.runtime.setMocks(
    { newResource: () => ({ id: "x", state: {} }), call: () => ({}) },
    "my-site",
    "dev",
  );
});
afterAll(() => pulumi.runtime.setAllConfig({}));

test("Gitea's password is required", async () => {
  await expect(reading({})).rejects.toThrow(
    /password: pulumi config set --stack=\S+ --secret gitea/,
  );
});

test("a password that Gitea would refuse later is refused, and not shown", async () => {
  const error = await reading({ "my-site:giteaPassword": "hunter2" }).catch(String);
  expect(error).toMatch(/giteaPassword has fewer than 8 characters.*pulumi config set --stack=/);
  expect(error).not.toContain("hunter2");
});

test("another password is accepted", async () => {
  const { secrets } = await reading({ "my-site:giteaPassword": "hunter22" });
  const password = await new Promise((resolve) =>
    pulumi.output(secrets.giteaPassword).apply(resolve),
  );
  expect(password).toBe("hunter22");
});

test("cluster secrets that are not texts are refused without showing them", async () => {
  const secrets = { "my-site:clusterSecrets": '{ "PIN": 123456 }' };
  const error = await reading({ "my-site:giteaPassword": "hunter22", ...secrets }).catch(String);
  expect(error).toMatch(/clusterSecrets is not an object of strings: write each .* in quotes/);
  expect(error).not.toContain("123456");
});
