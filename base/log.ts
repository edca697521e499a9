/** Messages to the engine, which shows them next to the resource. stdout is not used. */
import { appendFileSync } from "node:fs";
import type { FailureNotice, ProviderNotice } from "../contract/notices";
import { addTargetToCommands } from "./advice";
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

/** The log, with the stack of the resource in each command that it advises. */
export function logWithStackName(log: EngineLog): EngineLog {
  const named = (urn: string, text: string): string =>
    addTargetToCommands(text, { stack: parseUrn(urn).stack || undefined });
  const namedFailure = (notice: FailureNotice): FailureNotice => {
    const { urn, what, remedy } = notice;
    // In an error, the remedy is an indented line.
    const advice = remedy && { remedy: named(urn, `\n  ${remedy}`).trimStart() };
    return { ...notice, what: named(urn, what), ...advice };
  };
  return {
    warning: (urn, message) => log.warning(urn, named(urn, message)),
    info: (urn, message) => log.info(urn, named(urn, message)),
    status: (urn, message) => log.status(urn, named(urn, message)),
    notice: (notice) => log.notice(notice.kind === "failure" ? namedFailure(notice) : notice),
  };
}

/** The log, with its notices in a file. Several provider processes may append to it. */
export function logWithNoticeFile(log: EngineLog, file: string | undefined): EngineLog {
  if (file === undefined || file === "") return log;
  return {
    ...log,
    notice(notice) {
      try {
        appendFileSync(file, `${JSON.stringify(notice)}\n`);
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
