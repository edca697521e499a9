/** Whether k0s may start in a guest. The script is the ExecCondition of its unit. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { dummyJoinToken, parseJoinTokenRole } from "../../src/clients/k0s/joinToken";
import type { JoinTokenRole } from "../../src/clients/k0s/joinToken";
import { assembleScript } from "../../src/clients/ssh/script";
import { CA, EXPIRED } from "./fakeK0s";
import { located } from "./stubs";

let root: string;
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-k0s-"));
});
afterEach(() => {
  fs.rmSync(root, { recursive: true });
});

const at = (path: string): string => join(root, path);
function put(path: string, text = ""): void {
  fs.mkdirSync(dirname(at(path)), { recursive: true });
  fs.writeFileSync(at(path), text);
}

const KUBELET = "data/kubelet/pki/kubelet-client-current.pem";
const MARK = "run/k0s-found";
const TOKEN = "etc/k0stoken";
const DB = "data/etcd/member/snap/db";
const WAL = "data/etcd/member/wal/0.wal";
function putData(): void {
  put(DB);
  put(WAL);
}

/** Laid out as clientcmd writes it. */
function realToken(role: JoinTokenRole, token = "abc123.0123456789abcdef", server = "https://h:1") {
  const user = role === "controller" ? "controller-bootstrap" : "kubelet-bootstrap";
  const kubeconfig = `apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTg==
    server: ${server}
  name: k0s
contexts:
- context:
    cluster: k0s
    user: ${user}
  name: k0s
current-context: k0s
kind: Config
users:
- name: ${user}
  user:
    token: ${token}
`;
  return gzipSync(kubeconfig).toString("base64");
}

/** The unit is started: what is decided, and with which argument k0s would run. */
function start(
  role: JoinTokenRole = "controller",
  path = process.env["PATH"] ?? "",
): { argument: string | undefined; said: string } {
  const text = assembleScript("k0s-condition")
    .replaceAll("/run/pulumi-microvm", at("run"))
    .replaceAll("/etc/systemd/system", at("units"));
  fs.rmSync(at("run/k0s.env"), { force: true });
  const parameters = [at("data"), role, at(TOKEN), "production"];
  const { status, stdout, stderr } = spawnSync("/bin/sh", ["-s", ...parameters], {
    input: text,
    encoding: "utf8",
    env: { PATH: path },
  });
  const said = stdout + stderr;
  // systemd takes 255 and signals for a failure, and would try again.
  if (status !== 0) expect(status).toBe(1);
  if (status !== 0) return { argument: undefined, said };
  const line = fs.readFileSync(at("run/k0s.env"), "utf8");
  return { argument: line.replace(/^K0S_TOKEN_ARGUMENT=(.*)\n$/, "$1"), said };
}
const withTokenFile = (): string => `--token-file=${at(TOKEN)}`;

describe("a controller", () => {
  test("does not start where nothing is: it would found a cluster", () => {
    expect(start()).toEqual({
      argument: undefined,
      said:
        `k0s does not start: no data, no join token for a controller in ${at(TOKEN)}, ` +
        "no founding mark\n",
    });
  });

  test("resumes with its data, whatever is in the token file", () => {
    putData();
    for (const text of [undefined, "", "no token", dummyJoinToken("controller")]) {
      if (text !== undefined) put(TOKEN, text);
      expect(start().argument).toBe(withTokenFile());
    }
  });

  test("makes a new certificate for its kubelet if the old one has expired", () => {
    putData();
    put("data/kubelet.conf");
    put(KUBELET, CA);
    expect(start().argument).toBe(withTokenFile());
    expect(fs.existsSync(at("data/kubelet.conf"))).toBe(true);
    put(KUBELET, EXPIRED);
    expect(start().argument).toBe(withTokenFile());
    expect(fs.existsSync(at("data/kubelet.conf"))).toBe(false);
  });

  test("joins again where etcd has not reached its peers: it has no log", () => {
    put(DB, "database");
    put(TOKEN, dummyJoinToken("controller"));
    expect(start().argument).toBeUndefined();
    expect(fs.existsSync(at(DB))).toBe(true);
    put(TOKEN, realToken("controller"));
    expect(start()).toEqual({
      argument: withTokenFile(),
      said: `k0s starts: it joins by the token in ${at(TOKEN)}\n`,
    });
    expect(fs.existsSync(at("data/etcd/member"))).toBe(false);
    const [left = ""] = fs.readdirSync(at("data")).filter((name) => name.startsWith("left-"));
    expect(fs.readFileSync(at(`data/${left}/etcd/member/snap/db`), "utf8")).toBe("database");
  });

  test("joins by a token", () => {
    put(TOKEN, realToken("controller"));
    expect(start().argument).toBe(withTokenFile());
    put(TOKEN, `${realToken("controller", '"123456.0123456789012345"')}\n`);
    expect(start().argument).toBe(withTokenFile());
  });

  test.each<[string, string]>([
    ["the dummy", dummyJoinToken("controller")],
    ["a worker's token", realToken("worker")],
    ["no file", ""],
    ["text", "no token"],
    ["base64 of text", Buffer.from("no token").toString("base64")],
    ["a part of a token", realToken("controller").slice(0, 60)],
    ["a kubeconfig without token", realToken("controller", "none")],
    ["a kubeconfig without server", realToken("controller", "abc123.0123456789abcdef", "h")],
  ])("does not start by %s", (_, text) => {
    put(TOKEN, text);
    expect(start().argument).toBeUndefined();
  });

  test("founds by the mark, once, and without a token file", () => {
    put(MARK, "production\n");
    expect(start()).toEqual({
      argument: "",
      said: "k0s starts: it creates the cluster production\n",
    });
    expect(fs.existsSync(at(MARK))).toBe(false);
    expect(start().argument).toBeUndefined();
  });

  test("founds by the mark although the token file has the dummy", () => {
    put(TOKEN, dummyJoinToken("controller"));
    put(MARK, "production\n");
    expect(start().argument).toBe("");
  });

  test("founds no second cluster where its disk is lost: the mark is used up", () => {
    put(MARK, "production\n");
    expect(start().argument).toBe("");
    putData();
    expect(start().argument).toBe(withTokenFile());
    fs.rmSync(at("data"), { recursive: true });
    expect(start().argument).toBeUndefined();
  });

  test("uses up a mark that it finds beside its data", () => {
    putData();
    put(MARK, "production\n");
    expect(start().argument).toBe(withTokenFile());
    expect(fs.existsSync(at(MARK))).toBe(false);
  });

  test("does not start by the mark of another cluster, nor by an empty one", () => {
    put(MARK, "staging\n");
    expect(start().said).toContain("the founding mark is for another cluster: staging");
    put(MARK, "");
    expect(start().argument).toBeUndefined();
  });

  test("does not start where it is told both to join and to found", () => {
    put(TOKEN, realToken("controller"));
    put(MARK, "production\n");
    expect(start().said).toMatch(/both .*join token .*founding mark/);
  });

  test("does not start if the mark cannot be used up", () => {
    put(MARK, "production\n");
    put("bin/rm", "#!/bin/sh\nexit 1\n");
    fs.chmodSync(at("bin/rm"), 0o755);
    expect(start("controller", `${at("bin")}:${process.env["PATH"] ?? ""}`).argument).toBe(
      undefined,
    );
    expect(start().argument).toBe("");
  });

  test("starts by no mark that is a directory", () => {
    put(`${MARK}/x`);
    expect(start().argument).toBeUndefined();
  });
});

describe("a worker", () => {
  test("joins by a worker's token, then resumes with its credentials and the dummy", () => {
    expect(start("worker").argument).toBeUndefined();
    put(TOKEN, realToken("controller"));
    expect(start("worker").argument).toBeUndefined();
    put(TOKEN, realToken("worker"));
    expect(start("worker").argument).toBe(withTokenFile());
    put(TOKEN, dummyJoinToken("worker"));
    expect(start("worker").argument).toBeUndefined();
    put("data/kubelet.conf");
    expect(start("worker").argument).toBe(withTokenFile());
  });

  test("joins again if its certificate has expired: the kubelet was off for months", () => {
    put("data/kubelet.conf");
    put(KUBELET, EXPIRED);
    put(TOKEN, dummyJoinToken("worker"));
    const { argument, said } = start("worker");
    expect(argument).toBeUndefined();
    expect(said).toMatch(/kubelet has expired.*no join token/);
    put(TOKEN, realToken("worker"));
    expect(start("worker").said).toContain("it joins by the token");
    // With this file, k0s would ignore the token.
    expect(fs.existsSync(at("data/kubelet.conf"))).toBe(false);
  });

  test("does not found, and etcd's data is none of its own", () => {
    putData();
    put(MARK, "production\n");
    expect(start("worker").said).toContain("a worker cannot create a cluster");
  });
});

test("no secret is said, written or in an argument", () => {
  const token = realToken("controller");
  put(TOKEN, token);
  // The script finds only these commands. Each writes down its arguments.
  for (const name of ["base64", "cat", "grep", "gzip", "mkdir", "mv", "openssl", "rm", "sed"]) {
    const text = `echo "${name} $*" >>'${at("arguments")}'\nexec ${located(name)} "$@"`;
    put(`bin/${name}`, `#!/bin/sh\n${text}\n`);
    fs.chmodSync(at(`bin/${name}`), 0o755);
  }
  const { argument, said } = start("controller", at("bin"));
  expect(argument).toBe(withTokenFile());
  const passed = fs.readFileSync(at("arguments"), "utf8");
  expect(passed).toContain("base64 -d\n");
  const seen = said + passed + fs.readFileSync(at("run/k0s.env"), "utf8");
  for (const secret of [token, "0123456789abcdef"]) expect(seen).not.toContain(secret);
  expect(fs.statSync(at("run/k0s.env")).mode & 0o777).toBe(0o600);
});

describe("a token as the provider reads it", () => {
  test("a real one, with or without a line end", () => {
    expect(parseJoinTokenRole(realToken("worker"))).toBe("worker");
    expect(parseJoinTokenRole(`${realToken("worker")}\n`)).toBe("worker");
    expect(parseJoinTokenRole(realToken("controller"))).toBe("controller");
  });

  test.each(["controller", "worker"] as const)("the dummy of a %s parses", (role) => {
    expect(parseJoinTokenRole(dummyJoinToken(role))).toBe(role);
  });

  test("anything else is none", () => {
    const bomb = gzipSync(Buffer.alloc(1024 * 1024, "a")).toString("base64");
    for (const text of ["", "x", "no token", bomb, realToken("worker", "none")]) {
      expect(parseJoinTokenRole(text)).toBeUndefined();
    }
  });
});

describe("the recorded taints", () => {
  const FILE = "data/pulumi-microvm/taints";
  const TAINTS = "example.org/dedicated=gpu:NoSchedule,slow:NoExecute";
  beforeEach(() => put(FILE, `${TAINTS}\n`));

  test("are passed to a founder, and to a worker that joins", () => {
    put(MARK, "production");
    expect(start().argument).toBe(`--taints=${TAINTS}`);
    put(TOKEN, realToken("worker"));
    expect(start("worker").argument).toBe(`${withTokenFile()} --taints=${TAINTS}`);
  });

  test.each(["", "a:NoSchedule --single", 'a="b:NoSchedule', "a:NoSchedule\nK0S_TOKEN=x"])(
    "are left out if the file has %j",
    (text) => {
      putData();
      put(FILE, text);
      expect(start().argument).toBe(withTokenFile());
    },
  );

  test("are left out if the unit has taints of its own", () => {
    putData();
    put("units/k0s.service", "ExecStart=k0s controller --taints=slow:NoExecute\n");
    expect(start().argument).toBe(withTokenFile());
  });
});

describe("the recorded labels", () => {
  const FILE = "data/pulumi-microvm/labels";
  const ZONE = "topology.kubernetes.io/zone=hv1";
  beforeEach(() => put(TOKEN, realToken("worker")));

  test("are passed to a worker that joins, also if its unit has taints and labels", () => {
    put(FILE, `${ZONE}\n`);
    put("units/k0s.service", "ExecStart=k0s worker --taints=slow:NoExecute --labels=a=b\n");
    expect(start("worker").argument).toBe(`${withTokenFile()} --labels=${ZONE}`);
  });

  test("are left out if the file has more than labels", () => {
    put(FILE, `${ZONE} --single\n`);
    expect(start("worker").argument).toBe(withTokenFile());
  });
});
