/**
 * The inputs and outputs that are always secret, by resource. The program and the provider both
 * mark them. This file has no schemas, because the program would build them at each start.
 */
export const SECRET_PROPERTIES = {
  Backups: { secretInputs: ["password", "secretKey", "pingUrl"] },
  FluxHandOver: { secretInputs: ["secretObjects"] },
  GitSeed: { secretInputs: ["password", "webhook"] },
  K0sCluster: { secretOutputs: ["kubeconfig"] },
  MicroVm: { secretInputs: ["guestKey"] },
  Seed: { secretInputs: ["login"] },
  SiteBackup: {
    secretInputs: ["password", "secretKey", "passphrase"],
    secretOutputs: ["stateKey"],
  },
} as const;

/** The same for the provider's configuration. */
export const SECRET_CONFIG_KEYS = ["privateKey", "backupCredentials"] as const;
