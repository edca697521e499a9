/** The SSH host key that the stack has for a guest. Pure. machines/host-key.sh checks it. */
import { GuestHostKey } from "../../../contract/guestKey";
import type { VmSpec, State } from "./state";

const keyOf = ({ guestKey }: VmSpec): GuestHostKey | undefined =>
  guestKey === undefined ? undefined : GuestHostKey.parse(guestKey);

/**
 * The public key that the VM must have, in base64. A VM that stops may have any key: root in the
 * guest can replace it, and must not prevent the stop.
 */
export function requiredGuestHostKey(wanted: VmSpec): string | undefined {
  return wanted.running ? keyOf(wanted)?.publicKey.split(" ")[1] : undefined;
}

export function hasOtherGuestHostKey({ guestHostKey }: State, wanted: VmSpec): boolean {
  const required = requiredGuestHostKey(wanted);
  return required !== undefined && guestHostKey !== "" && guestHostKey.split(" ")[1] !== required;
}

/** For microvm-apply.sh. The file gets our own comment, because the probe ignores unusual ones. */
export function guestKeyParameters(wanted: VmSpec): Record<string, string> {
  const text = keyOf(wanted)?.privateText(wanted.name);
  if (text === undefined) return {};
  return {
    guest_key: Buffer.from(text).toString("base64"),
    guest_public: requiredGuestHostKey(wanted) ?? "",
  };
}
