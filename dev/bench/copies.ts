/** `copy up` of a number that was used before, compared with a plain `up` of the same stack. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../support/command";
import { CopiesProject } from "../lab/stack/copies";
import { labEnvironment } from "../lab/stack/environment";
import { HOSTS, inOperator } from "../lab/machines/network";
import { step } from "../support/progress";
import { sshCommand, sshTarget } from "../lab/machines/ssh";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";
import { seconds } from "./stack";

interface NixWork {
  /** Starts of `nix eval`. */
  evaluations: number;
  /** Store paths that have arrived on the hosts. */
  copiedPaths: number;
}

export interface CopiesFigures {
  copies: {
    copyUpSeconds: number;
    upSeconds: number;
    ratioToUp: number;
    copyDownSeconds: number;
    /** The first use of the number, with an empty cache. */
    first: NixWork;
    /** All later uses together. */
    again: NixWork;
  };
}

const PLAIN = ["--yes", "--skip-preview", "--stack=dev-1"];

export async function measureCopies({ rounds }: Options): Promise<CopiesFigures> {
  const project = new CopiesProject();
  const env = { ...labEnvironment(), XDG_CACHE_HOME: join(project.root, "cache") };
  const timed = (words: string[]) => seconds(inOperator(words), { env, timeoutSeconds: 3600 });
  const log = join(project.root, "nix.log");
  const workSince = async (time: number): Promise<NixWork> => {
    const words = readFileSync(log, "utf8").split("\n");
    writeFileSync(log, "");
    // With `--expr`, a pass only asks for Nix's builtins.
    const evaluations = words.filter((word, at) => word === "eval" && words[at + 1] !== "--expr");
    return { evaluations: evaluations.length, copiedPaths: await pathsSince(time) };
  };
  const start = Date.now();
  const taken: number[] = [];
  const plain: number[] = [];
  const returned: number[] = [];
  await project.make();
  try {
    project.before("nix", `printf '%s\\n' "$@" >>'${log}'`);
    await timed(project.pulumi("stack", "init", "dev"));
    await project.commit();
    await step("the first use of dev-1", () => timed(project.copy("up", "first")));
    await timed(project.copy("down", "first"));
    const first = await workSince(start);
    const reuse = Date.now();
    for (let round = 1; round <= rounds; round++) {
      await step(`round ${round} of ${rounds}`, async () => {
        taken.push(await timed(project.copy("up", `pr-${round}`)));
        returned.push(await timed(project.copy("down", `pr-${round}`)));
        await timed(project.pulumi("stack", "init", "dev-1"));
        plain.push(await timed(project.pulumi("up", ...PLAIN)));
        await timed(project.pulumi("destroy", "--remove", ...PLAIN));
      });
    }
    const copies = {
      copyUpSeconds: rounded(median(taken)),
      upSeconds: rounded(median(plain)),
      ratioToUp: rounded(median(taken) / median(plain)),
      copyDownSeconds: rounded(median(returned)),
    };
    return { copies: { ...copies, first, again: await workSince(reuse) } };
  } finally {
    // After a failure, the hosts may still have the copy.
    await timed(project.pulumi("destroy", ...PLAIN)).catch(() => undefined);
    project.remove();
  }
}

/** How many store paths the hosts have registered since then. */
async function pathsSince(time: number): Promise<number> {
  const list = "nix --extra-experimental-features nix-command path-info --all --json";
  const all = await Promise.all(HOSTS.map(({ name }) => run(sshCommand(...sshTarget(name), list))));
  const times = all.join().match(/(?<="registrationTime":)\d+/g) ?? [];
  return times.filter((one) => Number(one) * 1000 >= time).length;
}

export function copiesTable({ copies }: CopiesFigures): string {
  const { copyUpSeconds, upSeconds, ratioToUp, copyDownSeconds, again } = copies;
  const times = [copyUpSeconds, upSeconds, ratioToUp, copyDownSeconds];
  return aligned([
    ["copy up", "up", "ratio", "down", "evals", "copied"],
    [...times, again.evaluations, again.copiedPaths].map(String),
  ]);
}
