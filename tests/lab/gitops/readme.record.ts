/**
 * Records the preview of the pictures in the lab of `npm run lab`. It first gives the workers a
 * common size, which the next `up` takes back.
 * CONTRIBUTING.md has the command. bootstrap.test.ts checks that its plan of Flux is current.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { checkout } from "../../../dev/lab/paths";
import { writeRecording } from "../../previewRecordings";
import { previewOfCommit } from "./fluxPreview";
import { up } from "../lab";

test("a worker gets more memory, another one joins, and a commit changes the tree", async () => {
  const file = join(checkout, "stacks", "lab.yaml");
  const text = readFileSync(file, "utf8");
  const site = parseDocument(text);
  const set = (keys: Record<string, unknown>): void => {
    for (const [path, value] of Object.entries(keys)) site.setIn(path.split("."), value);
    writeFileSync(file, site.toString());
  };
  try {
    for (const host of ["hypervisors.hv1", "hypervisors.hv2"]) {
      set({ [`${host}.memory`]: "16GiB", [`${host}.disk`]: "100GiB" });
      set({ [`${host}.checks`]: { kvm: "off", memory: "off", disk: "off" } });
    }
    set({ "profiles.worker.vcpu": 2, "profiles.worker.memory": "4GiB" });
    await up();
    const volumes = { var: { size: "20GiB" } };
    const kw3 = {
      hypervisor: "hv1",
      profile: "worker",
      role: "worker",
      ip: "198.18.0.33",
      volumes,
    };
    set({ "vms.kw2.memory": "8GiB", "vms.kw3": kw3 });
    const recording = await previewOfCommit(join(checkout, ".site", "gitops"));
    expect(recording).toMatchObject({ exitCode: 0 });
    writeRecording("flux", recording);
  } finally {
    writeFileSync(file, text);
  }
});
