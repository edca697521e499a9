/** Which worker runs Gitea while the hypervisor of its own is forgotten. */
import * as pulumi from "@pulumi/pulumi";
import { stringify } from "yaml";
import { withLiveGiteaWorker } from "../../../../components/gitops/giteaWorker";
import { parseSite } from "../../../siteFiles";

const hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
const FORGET = { forget: true };
const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();

/** Each VM has a hypervisor of its own. `more`: further keys, by the name of either. */
function siteWith(more: Record<string, object>) {
  const hypervisors: Record<string, object> = {};
  const vms: Record<string, object> = {};
  for (const [index, name] of ["kc1", "kw1", "kw2", "kw3"].entries()) {
    const hypervisor = `hv${index}`;
    const address = `192.0.2.1${index}`;
    hypervisors[hypervisor] = {
      address,
      ssh: { hostKey },
      nic: "eno1",
      hostIp: `${address}/24`,
      ...more[hypervisor],
    };
    vms[name] = {
      hypervisor,
      role: index === 0 ? "controller" : "worker",
      vcpu: 1,
      memory: "1GiB",
      ip: `192.0.2.2${index}`,
      volumes: { var: { size: "1GiB", mountPoint: "/var" } },
      ...more[name],
    };
  }
  const cluster = { name: "production", k0sVersion: "1.36" };
  return parseSite(stringify({ flake: "path:/flake", cluster, hypervisors, vms }), "/site.yaml");
}

test.each<[Record<string, object>, string, string]>([
  [{ hv1: { maintenance: true } }, "kw1", "kw1"],
  [{ hv1: FORGET }, "kw1", "kw2"],
  [{ hv1: FORGET, hv2: { maintenance: true } }, "kw1", "kw3"],
  [{ hv1: FORGET, kw2: { running: false } }, "kw1", "kw3"],
  [{ hv1: FORGET, kw2: { taints: ["gpu:NoSchedule"] } }, "kw1", "kw3"],
  [{ hv1: FORGET, kw3: { running: false } }, "kw3", "kw3"],
  [{ hv1: FORGET, hv2: FORGET, hv3: FORGET }, "kw2", "kw1"],
  [{}, "kw2", "kw1"],
])("with %j, Gitea of kw1 goes from %s to %s", async (more, last, node) => {
  const push = { type: "microvm:index:GitSeed", outputs: { node: last } };
  await pulumi.runtime.setMocks({
    call: () => ({ outputs: { push } }),
    newResource: () => ({ id: "", state: {} }),
  });
  warn.mockClear();
  expect(await withLiveGiteaWorker({ node: "kw1" }, siteWith(more))).toEqual({ node });
  expect(warn).toHaveBeenCalledTimes(more["hv1"] === FORGET ? 1 : 0);
});
