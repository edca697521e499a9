/** The warning before a command erases the disk of a VM that was made anew from backups. */
import { DOCS } from "../../contract/manual";
import type { Orphan } from "../stack/orphans";
import type { Terminal } from "../terminal/terminal";

export function warnOfLastWrites(terminal: Terminal, orphans: readonly Orphan[]): void {
  const images = orphans.flatMap(({ host, lastWritesIn }) =>
    lastWritesIn === undefined ? [] : `  ${host}: ${lastWritesIn}`,
  );
  if (images.length === 0) return;
  const lines = [
    "Warning: the VM was made anew without these disks. They may have the only copy of its " +
      "last writes:",
    ...images,
    `Get the files first: ${DOCS}/recovery.md#get-the-files`,
  ];
  terminal.note(terminal.paint("yellow", lines.join("\n")));
}
