/** Messages to the engine, which shows them next to the resource. stdout is not used. */
import { appendFileSync } from "node:fs";
import type { ProviderNotice } from "../contract/notices";
import { adviseThroughEngine } from "./adviceFile";
import { parseUrn } from "./urn";

export interface EngineLog {
  warning(urn: string, message: string): void;
  info(urn: string, message: string): void;
  /** A status line. The next one replaces it. */
  status(urn: string, message: string): void;
  /** For programs. The engine does not get it. */
  notice(notice: ProviderNotice): void;
}

export const silentLog: EngineLog = {
  warning: () => undefined,
  info: () => undefined,
  status: () => undefined,
  notice: () => undefined,
};

/** Warns of what threatens data or the cluster. `status` and `drift` then exit with 5. */
export function warnOfFault(
  { log, urn }: { log: EngineLog; urn: string },
  ...lines: string[]
): void {
  const text = lines.join("\n  ");
  log.warning(urn, text);
  log.notice({ kind: "fault", urn, text });
}

const named = (urn: string, text: string): string =>
  adviseThroughEngine(text, { stack: parseUrn(urn).stack });

/** A line of the file of notices. Its commands have the stack of the resource. */
export function formatNoticeLine(notice: { urn: string }): string {
  const withStack = (_key: string, value: unknown): unknown =>
    typeof value === "string" ? named(notice.urn, value) : value;
  return `${JSON.stringify(notice, withStack)}\n`;
}

/** The log, with the stack of the resource in each command of a message. */
export function logWithStackName(log: EngineLog): EngineLog {
  return {
    warning: (urn, message) => log.warning(urn, named(urn, message)),
    info: (urn, message) => log.info(urn, named(urn, message)),
    status: (urn, message) => log.status(urn, named(urn, message)),
    notice: (notice) => log.notice(notice),
  };
}

/** The log, with its notices in a file. Several provider processes may append to it. */
export function logWithNoticeFile(log: EngineLog, file: string | undefined): EngineLog {
  if (file === undefined || file === "") return log;
  return {
    ...log,
    notice(notice) {
      try {
        appendFileSync(file, formatNoticeLine(notice));
      } catch (error) {
        const urn = notice.urn;
        log.warning(urn, `no report of this run: cannot write ${file}: ${String(error)}`);
      }
    },
  };
}

/**
 * Logs each warning and each line of information of a resource once: one pass of the engine may
 * read a resource several times. If the provider's configuration changes in the pass, the engine
 * uses one process for the refresh and another one for the updates. Both log the warning, because
 * the second one cannot know whether there was a refresh. The same applies to the preview and the
 * update of one `up`: with `--skip-preview`, a warning that only the preview logs would be lost.
 */
export function deduplicateLog(log: EngineLog): EngineLog {
  const said = new Set<string>();
  const isNew = (urn: string, message: string): boolean => {
    const key = JSON.stringify([urn, message]);
    return !said.has(key) && said.add(key).has(key);
  };
  return {
    ...log,
    warning: (urn, message) => isNew(urn, message) && log.warning(urn, message),
    info: (urn, message) => isNew(urn, message) && log.info(urn, message),
  };
}
