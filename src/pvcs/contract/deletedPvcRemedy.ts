/**
 * A PVC that is deleted while a pod uses it stays Terminating, and its app goes on working. It goes
 * when that pod ends. Pure.
 */
import { ownCommand } from "../../contract/commands";
import { DOCS } from "../../contract/manual";

/** The way to keep the data of a PVC that is being deleted. `pvc`: NAMESPACE/NAME. */
export const keepDeletedPvcRemedy = (pvc: string): string =>
  `To keep its data, run: ${ownCommand(`reattach ${pvc}`)} ` +
  `(see ${DOCS}/recovery.md#a-pvc-that-is-being-deleted)`;
