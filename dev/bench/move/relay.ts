/** The provider's copy of one image in a process of its own, which prints its time and memory. */
import { localConfigSchema } from "../../../src/base/configSchema";
import { HOSTS } from "../../lab/machines/network";
import { hostKey } from "../../lab/machines/ssh";
import { StackHosts } from "../../../src/commands/stack/stackHosts";
import { copyVmFiles } from "../../../src/provider/resources/move/copy";
import type { MoveEnd } from "../../../src/provider/resources/move/copy";

async function main([name = "", id = "", ...paths]: string[]): Promise<void> {
  const hosts = HOSTS.map((host): [string, object] => {
    const pinned = hostKey(host).split(" ", 2).join(" ");
    return [host.name, { address: host.address, user: "root", hostKey: pinned }];
  });
  const config = localConfigSchema.parse({ hosts: Object.fromEntries(hosts) });
  const stack = new StackHosts({ config, resources: [], prefix: "" }, new AbortController().signal);
  const end = async (host: string): Promise<MoveEnd> => {
    const { machineId } = await stack.facts(host);
    return { host, machineId };
  };
  try {
    const copy = {
      name,
      id,
      paths,
      from: await end("hv1"),
      to: await end("hv2"),
      expectedBytes: 0,
    };
    const start = Date.now();
    await copyVmFiles({ ...stack.context(""), deadline: start + 3_600_000 }, copy);
    const seconds = (Date.now() - start) / 1000;
    const memoryMiB = process.resourceUsage().maxRSS / 1024;
    process.stdout.write(JSON.stringify({ seconds, memoryMiB }));
  } finally {
    stack.close();
  }
}

void main(process.argv.slice(2));
