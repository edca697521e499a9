/** The remedy when no controller answers. It depends on why they do not. Pure. */
import { ProviderError, hasReason, isLoginRejected } from "../../base/errors";
import type { ErrorReason } from "../../base/errors";
import { ownCommand } from "../../contract/commands";
import { nodeErrorCode } from "../../contract/errors";

/** The API accepts connections, but has not answered in time. That is no sign of lost data. */
export class SlowApiError extends ProviderError {
  constructor(reason: ErrorReason, what: string, controller: string) {
    super(
      reason,
      what,
      `The API of ${controller} is slow: it accepts connections, but has not answered in time. ` +
        "Repeat the command. If that lasts, check the network to its hypervisor, and its load: " +
        ownCommand(`ssh ${controller} top -bn1`),
    );
  }
}

const CLOCKS = "Compare the clocks of this machine and of the controllers.";
const RESTART = "If they are right, restart k0s on one controller after the other, which renews it";

/** `restart`: the command that restarts k0s on the controller. */
const tlsRemedies = (restart: string): [code: RegExp, remedy: string][] => [
  [
    /^CERT_HAS_EXPIRED$/,
    `The certificate of the API has expired. ${CLOCKS} ${RESTART}: ${restart}`,
  ],
  [
    /^CERT_NOT_YET_VALID$/,
    `The certificate of the API is not valid yet. ${CLOCKS} ${RESTART}: ${restart}`,
  ],
  [
    /ALERT_(CERTIFICATE_EXPIRED|BAD_CERTIFICATE)$/,
    `The API rejects the provider's certificate. ${CLOCKS} Then run up, which renews it.`,
  ],
  [
    /^ERR_TLS_CERT_ALTNAME_INVALID$/,
    "The certificate of the API is for other addresses. Restart k0s on that controller, which " +
      `renews it: ${restart}`,
  ],
  [
    /^(UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_SIGNATURE_FAILURE|\w*SELF_SIGNED_CERT)/,
    "The certificate of the API is not from the CA of this cluster. Look for another machine " +
      "that uses the address of the controller.",
  ],
];

/** A timeout says nothing about k0s or its data. */
const timeoutRemedy = (controller: string): string =>
  `Repeat the command. If ${controller} stays silent, check the load of its hypervisor, and its ` +
  `console: ${ownCommand(`logs ${controller}`)}`;

function remedyOf(error: unknown, controller = "NAME"): string | undefined {
  if (hasReason(error, "deadline")) return error.remedy ?? timeoutRemedy(controller);
  if (error instanceof ProviderError) return error.remedy;
  const code = String(nodeErrorCode(error));
  const restart = ownCommand(`ssh ${controller} systemctl restart k0s`);
  return tlsRemedies(restart).find(([codes]) => codes.test(code))?.[1];
}

/**
 * The remedy of a failed connection. Undefined if only k0s itself can be the cause. A refused login
 * comes first: that controller may be healthy. `controllers`: the name for each error.
 */
export function connectionRemedy(
  errors: readonly unknown[],
  controllers: readonly string[],
): string | undefined {
  // An API may be slow only because the other controllers are down.
  const ofDown = errors.filter((error) => !(error instanceof SlowApiError));
  const ordered = [...errors.filter(isLoginRejected), ...(ofDown.length > 0 ? ofDown : errors)];
  return ordered
    .map((error) => remedyOf(error, controllers[errors.indexOf(error)]))
    .find((remedy) => remedy !== undefined);
}
