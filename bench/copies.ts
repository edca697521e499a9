/** `copy up` of a number that was used before, compared with a plain `up` of the same stack. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CopiesProject } from "../lab/copies";
import { labEnvironment } from "../lab/environment";
import { inOperator } from "../lab/network";
import { step } from "../lab/progress";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";
import { seconds } from "./stack";

/** Starts of `nix eval` and of `nix copy`. */
interface NixCalls {
  evaluations: number;
  transfers: number;
}

export interface CopiesFigures {
  copies: {
    copyUpSeconds: number;
    upSeconds: number;
    ratioToUp: number;
    copyDownSeconds: number;
    /** The first use of the number, with an empty cache. */
    first: NixCalls;
    /** All later uses together. */
    again: NixCalls;
  };
}

const PLAIN = ["--yes", "--skip-preview", "--stack=dev-1"];

export async function measureCopies({ rounds }: Options): Promise<CopiesFigures> {
  const project = new CopiesProject();
  const env = { ...labEnvironment(), XDG_CACHE_HOME: join(project.root, "cache") };
  const timed = (words: string[]) => seconds(inOperator(words), { env, timeoutSeconds: 3600 });
  const log = join(project.root, "nix.log");
  const takeCalls = (): NixCalls => {
    const words = readFileSync(log, "utf8").split("\n");
    writeFileSync(log, "");
    const count = (verb: string): number => words.filter((word) => word === verb).length;
    return { evaluations: count("eval"), transfers: count("copy") };
  };
  const [taken, plain, returned]: [number[], number[], number[]] = [[], [], []];
  await project.make();
  try {
    project.before("nix", `printf '%s\\n' "$@" >>'${log}'`);
    await timed(project.pulumi("stack", "init", "dev"));
    await project.commit();
    await step("the first use of dev-1", () => timed(project.copy("up", "first")));
    await timed(project.copy("down", "first"));
    const first = takeCalls();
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
    return { copies: { ...copies, first, again: takeCalls() } };
  } finally {
    // After a failure, the hosts may still have the copy.
    await timed(project.pulumi("destroy", ...PLAIN)).catch(() => undefined);
    project.remove();
  }
}

export function copiesTable({ copies }: CopiesFigures): string {
  const { copyUpSeconds, upSeconds, ratioToUp, copyDownSeconds, again } = copies;
  const times = [copyUpSeconds, upSeconds, ratioToUp, copyDownSeconds];
  return aligned([
    ["copy up", "up", "ratio", "copy down", "nix eval", "nix copy"],
    [...times, again.evaluations, again.transfers].map(String),
  ]);
}
