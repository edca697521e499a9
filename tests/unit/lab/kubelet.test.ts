/** Where the kubelet of real pods comes from, on a machine that cannot download its release. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { quickestEdition } from "../../../lab/kubernetes/ensure";
import { KUBELETS } from "../../../lab/kubernetes/programs";

const path = process.env["PATH"];
let bin: string;
beforeEach(() => {
  bin = mkdtempSync(join(tmpdir(), "pulumi-microvm-kubelet-"));
  process.env["PATH"] = bin;
});
afterEach(() => {
  process.env["PATH"] = path;
  rmSync(bin, { recursive: true });
});

const unavailable = { ...KUBELETS.required, name: "in-no-cache" };
delete unavailable.release;

test("with micromamba, it is a package", async () => {
  writeFileSync(join(bin, "micromamba"), "");
  expect(KUBELETS[await quickestEdition(unavailable)].condaPackage).toMatch(/^kubernetes-node=/);
});

test("without micromamba, it is built from its Go module", async () => {
  const { packages } = KUBELETS[await quickestEdition(unavailable)];
  expect(packages).toEqual(["k8s.io/kubernetes/cmd/kubelet"]);
});
