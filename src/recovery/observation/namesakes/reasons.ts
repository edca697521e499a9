/** What both the provider and `recover` say about the disks of a VM. */
import { ownCommand } from "../../../contract/commands";
import type { VmReason } from "./verdict";

export const VM_REASONS: Record<VmReason, string> = {
  owner: "you have said so",
  state: "the state has a later generation",
  mark: "a recovery or its rehearsal has recorded a later generation",
  namesake: "another host has a later generation",
  "other line": "another VM has had that name, and neither has replaced the other",
  "no identity": "disks of an earlier release have no generation",
  "kept off": "a VM that is kept from starting may be on a host that came back after a recovery",
  unread: "the backups that could tell were not read",
  unopposed: "no later generation is known",
};

/** `lost`: the names for `--lost-disk`. */
export const lostImageRemedy = (lost: readonly string[]): string =>
  "Put the image back, or mount its disk. If it is lost for good, get a new one, and the backups " +
  `of its PVCs: ${ownCommand(`recover --lost-disk ${lost.join(" ")}`)}`;
