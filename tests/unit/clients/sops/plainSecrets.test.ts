/** Which files `.sops.yaml` covers, and what counts as a Secret in plain text. */
import { SopsCoverage } from "../../../../src/clients/sops/plainSecrets";

const ENC = '"ENC[AES256_GCM,data:a,type:str]"';
const secret = (values: string): string => `kind: Secret\nstringData: { ${values} }\n`;
const PLAIN = secret("password: canary");
const metadata = (regex: string): string => `sops: { mac: ${ENC}, encrypted_regex: "${regex}" }`;

function check(text: string, rule = "", path = "/tree/apps/db.yaml"): string {
  const coverage = new SopsCoverage([
    { path: "/tree/.sops.yaml", text: `creation_rules: [{ ${rule} }]` },
    { path: "/tree/inner/.sops.yaml", text: "creation_rules: [path_regex: ^own]" },
    {
      path: "/tree/kustomization.yaml",
      text: "secretGenerator: [envs: [db.env], files: [values.yaml, db.ini]]",
    },
  ]);
  const found = coverage.check({ path, text });
  expect(JSON.stringify(found)).not.toContain("canary");
  return found.map(({ what, remedy }) => `${what}. ${remedy}`).join();
}

test.each([
  ["a Secret", PLAIN, "(cd /tree && sops --encrypt --in-place apps/db.yaml)"],
  ["a later document", `kind: ConfigMap\n---\n${PLAIN}`, "db.yaml:3 "],
  ["a List in JSON", '{"kind":"List","items":[{"kind":"Secret","data":{"a":"canary"}}]}', ":1 "],
  ["a SecretList", "kind: SecretList\nitems: [data: { a: 1234 }]", ":1 "],
  ["broken YAML", `${PLAIN}type: [`, ":1 "],
  ["an added value", secret(`a: ${ENC}, b: canary`) + metadata("Data$"), "sops --ignore-mac"],
  ["an added document", `${secret(`a: ${ENC}`)}${metadata("Data$")}\n---\n${PLAIN}`, ":5 "],
  ["a literal", "secretGenerator: [literals: [a=canary]]", "Move the values"],
  ["a patch", `patches:\n- patch: |\n${PLAIN.replace(/^/gm, "    ")}`, "Move the values"],
  ["an alias without an anchor", `a: b\n---\n${secret("a: *canary")}`, ":3 "],
  ["a password beside a variable", secret('a: "pg://me:canary@${HOST}"'), "only an example"],
  ["a password below a reference", secret('a: "op://home/db/user\\ncanary"'), ":1 "],
  ["a key in a certificate", secret(`tls.crt: ${btoa("BEGIN PRIVATE KEY canary")}`), ":1 "],
  ["a named password", secret('a: "host=${HOST} key=${KEY} password=canary"'), ":1 "],
  ["a token in a URL", secret('a: "https://me:${PASS}@${DOMAIN}/?token=canary"'), ":1 "],
  ["a token in JSON", secret(`a: '{"url": "\${URL}", "token": "canary"}'`), ":1 "],
  ["a path beside a variable", secret('a: "https://${DOMAIN}/hook/canary"'), ":1 "],
  ["a file with a template", secret('a: "title: {{ .Name }}\\nkey: canary"'), ":1 "],
])("%s is found", (_, text, says) => {
  expect(check(text)).toContain(says);
});

test.each([
  ["encrypted and empty values", secret(`a: ${ENC}, b: ""`) + metadata("Data$")],
  ["a value that the rule leaves readable", secret(`a: ${ENC}, user: me`) + metadata("^a$")],
  ["a variable of Flux", secret('a: "${PASSWORD}"')],
  ["a template of a chart", secret('a: "{{ .Values.password }}"')],
  ["several variables", secret('a: "postgres://${USER}:${PASS}@db", b: "${A}${B}"')],
  ["variables for secrets", secret('a: "host=db password=${A}", b: "Bearer ${B}", c: "${A}:${B}"')],
  ["an input of a ResourceSet", secret("a: << inputs.x >>")],
  ["a literal with a variable", 'secretGenerator: [literals: ["a=${A}"]]'],
  ["a reference", "valuesFrom: [{ kind: Secret, name: db }]"],
  ["references to 1Password and for vals", secret('a: "op://home/my db/a\\n", b: ref+vault://db')],
  ["a template of makejinja", secret('a: "#{ db.password }#", b: "#% if a %#\\n#{ a }#"')],
  ["certificates and public keys", secret("ca.crt: a, identity.pub: b, known_hosts: c")],
  ["the token of a service account", "kind: Secret\ntype: kubernetes.io/service-account-token"],
  ["a patch that deletes a Secret", 'patches: [patch: "{ kind: Secret, $patch: delete }"]'],
  ["a circle of aliases", "&a [*a, kind: Secret]"],
])("%s: no finding", (_, text) => {
  expect(check(text)).toBe("");
});

test("a rule that selects no value of the Secret is named", () => {
  expect(check(PLAIN + metadata("^data$"), "encrypted_regex: ^data$")).toContain("Give its rule");
});

test("an input of a secretGenerator counts", () => {
  expect(check("A=canary", "", "/tree/db.env")).toContain("--in-place db.env");
  expect(check(`A=${ENC}`, "", "/tree/db.env")).toBe("");
  expect(check("A=canary", "", "/tree/other.env")).toBe("");
  expect(check("# Flux sets it.\nA=${A}\n", "", "/tree/db.env")).toBe("");
  expect(check("canary==", "", "/tree/db.env")).toContain("--in-place db.env");
});

describe("a file that no rule matches", () => {
  const rule = String.raw`path_regex: '\.sops\.yaml$'`;

  test.each(["db.yaml", "db.json", "db"])("%s gets a name that sops encrypts", (name) => {
    expect(check(PLAIN, rule, `/tree/apps/${name}`)).toMatch(
      /:1 has a Secret.*Rename it to db.sops.yaml.*cd \/tree && sops .* apps\/db.sops.yaml\)/,
    );
  });

  test("needs a rule if no such name has one, or if a generator reads it", () => {
    expect(check(PLAIN, "path_regex: enc")).toContain("rule in /tree/.sops.yaml, with encrypted");
    expect(check("A=canary", rule, "/tree/db.env")).toContain("without encrypted_regex");
  });

  test("passes outside of the tree", () => {
    expect(check(PLAIN, "", "/tree2/db.yaml")).toBe("");
  });
});

test.each([
  ["^apps/", "/tree/apps/db.yaml", "/tree"],
  ["^db", "/tree/apps/db.yaml", undefined],
  [String.raw`(?i)\A[[:alpha:]]+\.YAML\z`, "/tree/db.yaml", "/tree"],
  [String.raw`(?i)\A[[:alpha:]]+\.YAML\z`, "/tree/db1.yaml", undefined],
  ["(", "/tree/db.yaml", "/tree"],
  ["yaml", "/tree/inner/own.yaml", "/tree/inner"],
  ["yaml", "/tree/inner/db.yaml", "/tree"],
])("with path_regex %j, %s has a rule in %s", (regex, path, directory) => {
  expect(/Encrypt it: \(cd (\S+)/.exec(check(PLAIN, `path_regex: '${regex}'`, path))?.[1]).toBe(
    directory,
  );
});

describe("each value of a generator's input counts", () => {
  const regex = "^(data|stringData)$";
  const env = `#${ENC}\nA=${ENC}\nsops_version=3.9.0\nsops_mac=${ENC}\n`;

  test.each(["", metadata(regex), `data: ${ENC}\n${metadata(regex)}`])("beside %j", (rest) => {
    const text = check(
      `password: canary\n${rest}`,
      `encrypted_regex: ${regex}`,
      "/tree/values.yaml",
    );
    expect(text).toContain("without encrypted_regex");
  });

  test("in a line that is added", () => {
    expect(check(`${env}B=canary`, "", "/tree/db.env")).toMatch(/db.env:5 .*--ignore-mac/);
  });

  test.each([
    ["db.env", env],
    ["db.ini", `[db]\na = ${ENC}\n\n[sops]\nversion = 3.9.0\n`],
    ["values.yaml", `user: me\npassword: ${ENC}\n${metadata("^password$")}`],
  ])("an encrypted %s passes", (name, text) => {
    expect(check(text, "", `/tree/${name}`)).toBe("");
  });
});
