/** The containerd of one worker, over SSH. */
import type { Readable } from "node:stream";
import { Wait, within } from "../../base/wait";
import { GuestLogin } from "../../clients/host/guestLogin";
import type { Call } from "../../clients/host/operation";
import { hostOfMember } from "../../clients/host/vmPlace";
import { runBulkScript } from "../../clients/ssh/bulk";
import { exec, openScriptChannel } from "../../clients/ssh/exec";
import { assembleScript } from "../../clients/ssh/script";
import type { Parameters } from "../../clients/ssh/script";
import type { ClusterMember } from "../../contract/resources/config";
import type { HostPool } from "../../provider/lifecycle/pool";
import { CliError, EXIT } from "../terminal/errors";
import { loadedLabel, parseImageList, stagedImageName } from "./builds";
import type { StoredImage } from "./builds";
import { ociArchitecture } from "./catalog";

export interface ImageStoreFacts {
  platform: string;
  diskMiB: number;
  freeMiB: number;
}

export interface ImageStore {
  name: string;
  survey(): Promise<ImageStoreFacts>;
  list(): Promise<StoredImage[]>;
  import(archive: Readable, platform: string): Promise<unknown>;
  /** Gives the images that the load of `timeMs` has staged their names, and pins them. */
  adopt(names: readonly string[], timeMs: number): Promise<unknown>;
  remove(names: readonly string[]): Promise<unknown>;
  close(): void;
}

const ANSWER_SECONDS = 120;
/** A build can write to the pipe for hours. OpenSSH notices a dead connection. */
const IMPORT_SECONDS = 24 * 3600;

export async function openImageStore(
  pool: HostPool,
  call: Call,
  name: string,
  { host, address }: ClusterMember,
): Promise<ImageStore> {
  const waitFor = (seconds: number): Wait => new Wait(name, within(call, seconds));
  const via = await hostOfMember(pool, call, { name, host });
  const login = new GuestLogin(pool.get(via), { name, address }, pool.config, () => false);
  const { client, hop } = await login.attempt(waitFor(ANSWER_SECONDS));
  // Not a copy: `sshConfigFiles` finds the login by this object.
  const target = { hop: Object.assign(hop, { jump: pool.configOf(via) }), config: pool.config };
  const scriptRun = (parameters: Parameters, seconds: number) => ({
    script: assembleScript("k0s-images"),
    parameters: { ...parameters, guest_address: address },
    wait: waitFor(seconds),
  });
  const ask = async (parameters: Parameters): Promise<string[]> => {
    const run = scriptRun(parameters, ANSWER_SECONDS);
    return exec(name, await openScriptChannel(name, client, run.wait), run);
  };
  return {
    name,
    survey: async () => parseSurvey(name, await ask({ step: "survey" })),
    list: async () => parseImageList(await ask({ step: "list" })),
    import: (input, platform) => {
      const run = scriptRun({ step: "import", platform }, IMPORT_SECONDS);
      return runBulkScript(name, target, { ...run, data: { input } });
    },
    adopt: (names, timeMs) => {
      const pairs = names.map((one) => `${stagedImageName(one, timeMs)}=${one}`);
      return ask({ step: "name", names: pairs.join(" "), label: loadedLabel(timeMs) });
    },
    remove: async (names) => names.length > 0 && ask({ step: "remove", names: names.join(" ") }),
    close: () => client.end(),
  };
}

function parseSurvey(name: string, [line = ""]: readonly string[]): ImageStoreFacts {
  const [, machine, disk, free] = /^(\w+) +(\d+) +(\d+)$/.exec(line) ?? [];
  if (machine === undefined) {
    throw new CliError(`${name} did not report its free disk space: ${line}`, EXIT.failed);
  }
  const platform = `linux/${ociArchitecture(machine)}`;
  return { platform, diskMiB: Number(disk), freeMiB: Number(free) };
}
