/** Joins what is known of each PVC's data and of its backups. Either can be unread. Pure. */
import { knownRows, knownValue } from "../../../base/reading";
import type { PvcStatus } from "../../clients/location";
import type { PvcBackup } from "../../../backups/rules/judge";
import { pvcTitle } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import type { AppsStatus } from "../../../observation/apps";

export type PvcRow = PvcStatus & Partial<PvcBackup>;

export function joinPvcRows({ pvcs, backups }: AppsStatus): PvcRow[] {
  return knownRows(pvcs).map((one) => ({ ...one, ...knownValue(backups)?.claims[one.claim] }));
}

export const owedPvcNames = (apps: AppsStatus | undefined): string[] =>
  knownRows(apps?.owed).map(({ claim }) => pvcTitle(claim));

export const pvcRowNames = (rows: readonly { claim: string }[]): string[] =>
  rows.map(({ claim }) => claim);

/** Whether a read has failed that could have shown a backup. */
export const mayHaveUnseenBackups = ({ backups, gaps }: AppsStatus): boolean =>
  !backups.isRead || gaps.length > 0;

export const pvcsSubcommand = (name: string, words: readonly string[]): string =>
  ownCommand(["pvc", name, ...words].join(" "));
