/** The age key of `init --gitops` in the commands of the guides, with the real sops and age. */
import { execFileSync } from "node:child_process";
import { delimiter } from "node:path";
import { ensureAddOn, ensureK0s } from "../../dev/lab/kubernetes/ensure";
import { blocks, read } from "../documents";
import { removeTrees, treeOf } from "../unit/gitops/simpleTree";

/** The build has a low priority, and waits for the lab's other builds. */
const BUILD_TIMEOUT_MS = 7_200_000;
const KEY = "~/.config/sops/age/PROJECT.agekey";

/** What `init --gitops` leaves. */
const FIRST_DAY = `mkdir -p ~/.config/sops/age gitops/apps
age-keygen -o ${KEY}
cp ${KEY} stack-secret
sed -i "s/age1.*/$(age-keygen -y ${KEY})/" gitops/.sops.yaml`;
const PULUMI = `pulumi() { [ "$1 $2 $3" = "config get ageKey" ] && cat stack-secret; }`;

let programs: string[];
let home: string;

function sh(...lines: string[]): string {
  const env = { HOME: home, PATH: [...programs, process.env["PATH"]].join(delimiter) };
  const options = { cwd: home, env, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("bash", ["-ec", lines.join("\n")], options);
}

const blockWith = (page: string, language: string, text: string): string =>
  blocks(read(`docs/${page}.md`), language).find((block) => block.includes(text)) ?? "false";
const READ_SECRET = blockWith("getting-started", "sh", "sops -d");

beforeAll(async () => {
  programs = await Promise.all([ensureK0s(), ensureAddOn("flux")]);
  home = treeOf({
    "gitops/.sops.yaml": read("templates/site/gitops/.sops.yaml"),
    "files.env": "NAME=value\n",
    "dns.env": "token=value\n",
  });
  sh(FIRST_DAY, blockWith("getting-started", "", "sops --encrypt"));
}, BUILD_TIMEOUT_MS);
afterAll(removeTrees);

test("sops reads the secret of the first app, but only with the guide's variable", () => {
  expect(sh(READ_SECRET)).toContain(`NAME: ${btoa("value")}`);
  expect(() => sh(READ_SECRET.replace(/^export .*/, ""))).toThrow();
});

test("the token for HTTPS is encrypted under the name that the Issuer reads", () => {
  sh(blockWith("apps", "", "sops --encrypt"));
  expect(sh("cat gitops/apps/dns.sops.yaml")).toContain("token: ENC[");
  expect(read("examples/recipes/gateway.yaml")).toContain(
    "apiTokenSecretRef: { name: dns, key: token }",
  );
});

test("the login of a registry is encrypted, in a Secret of the type that the kubelet reads", () => {
  const login = blockWith("apps", "json", "auths");
  sh(`cat >~/registry.json <<'END'\n${login}END`, blockWith("apps", "sh", "dockerconfigjson"));
  const file = "gitops/apps/registry.sops.yaml";
  expect(sh(`cat ${file}`)).toContain(".dockerconfigjson: ENC[");
  const secret = sh(`SOPS_AGE_KEY_FILE=${KEY} sops -d ${file}`);
  expect(secret).toContain(`.dockerconfigjson: ${btoa(login)}`);
  expect(secret).toContain("type: kubernetes.io/dockerconfigjson");
});

test("a new machine gets the key back, for sops", () => {
  sh("rm -r ~/.config", PULUMI, blockWith("recovery", "", "config get ageKey"));
  expect(sh(READ_SECRET)).toContain("NAME:");
});
