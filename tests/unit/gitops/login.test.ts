/** The login to a private source of a chart, and its CA, from Secrets of the tree. */
import { FILES, REPOSITORY, onlyRelease, reading, refusalOf } from "./releaseTree";
import type { Files } from "./releaseTree";
import { removeTrees } from "./simpleTree";

afterAll(removeTrees);

const LOGIN = { username: "ops", password: "a:b" };
const encoded = (text: string): string => Buffer.from(text).toString("base64");
const registry = (entry: object, host = "ghcr.io"): string =>
  encoded(JSON.stringify({ auths: { [host]: entry } }));

const withSecret = (data: string, url = "https://helm.cilium.io/"): Files => ({
  ...FILES,
  "cluster/repository.yaml": `${REPOSITORY.replace("https://helm.cilium.io/", url)}  secretRef: { name: login }
---
apiVersion: v1
kind: Secret
metadata: { name: login, namespace: kube-system }
${data}
`,
});

test.each([
  ["username and password", withSecret('stringData: { username: ops, password: "a:b" }')],
  ["the same in base64", withSecret(`data: { username: b3Bz, password: ${encoded("a:b")} }`)],
  [
    "Docker's auth",
    withSecret(
      `data: { .dockerconfigjson: ${registry({ auth: encoded("ops:a:b") })} }`,
      "oci://ghcr.io/charts",
    ),
  ],
  [
    "Docker's fields, by the URL of the registry",
    withSecret(
      `data: { .dockerconfigjson: ${registry(LOGIN, "https://ghcr.io")} }`,
      "oci://ghcr.io/charts",
    ),
  ],
  [
    "Docker's fields, by the URL of its API",
    withSecret(
      `data: { .dockerconfigjson: ${registry(LOGIN, "https://ghcr.io/v1/")} }`,
      "oci://ghcr.io/charts",
    ),
  ],
  [
    "what docker login writes for Docker Hub",
    withSecret(
      `data: { .dockerconfigjson: ${registry(LOGIN, "https://index.docker.io/v1/")} }`,
      "oci://registry-1.docker.io/charts",
    ),
  ],
])("%s", async (_, files) => {
  const { release } = await onlyRelease(files);
  expect(release.login).toEqual(LOGIN);
});

test("other hosts get the login only if the repository says so", async () => {
  const files = withSecret('stringData: { username: ops, password: "a:b" }');
  const source = files["cluster/repository.yaml"] ?? "";
  const passing = source.replace("  secretRef:", "  passCredentials: true\n  secretRef:");
  const { release } = await onlyRelease({ ...files, "cluster/repository.yaml": passing });
  expect(release.login).toEqual({ ...LOGIN, passCredentials: true });
});

test.each([
  ["stringData: { username: ops }"],
  [`data: { .dockerconfigjson: ${registry(LOGIN, "quay.io")} }`],
  ["stringData: { .dockerconfigjson: hunter2 }"],
])("%s has no login for the source, and the error does not show it", async (data) => {
  const refusal = await refusalOf(reading(withSecret(data)));
  expect(refusal).toContain(
    "Secret kube-system/login has no username and password for https://helm.cilium.io/",
  );
  expect(refusal).not.toContain("hunter2");
});

test.each(["https://helm.cilium.io/", "oci://ghcr.io/charts"])("the CA of %s", async (url) => {
  const files = withSecret("stringData: { ca.crt: PEM }", url);
  const source = files["cluster/repository.yaml"] ?? "";
  const trusting = source.replace("  secretRef:", "  certSecretRef:");
  const { release } = await onlyRelease({ ...files, "cluster/repository.yaml": trusting });
  expect(release.chart).toMatchObject({ ca: "PEM" });
  expect(release.login).toBeUndefined();
});
