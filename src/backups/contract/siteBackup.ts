/** The names that the program, the provider and the commands share for the repository's backup. */

/** The stack's secret that opens that backup, if the stack's secrets provider has no passphrase. */
export const SITE_PASSPHRASE_SECRET = "backupPassphrase";

/** Takes the place of the digest of files that the program could not read. */
export const UNREADABLE_FILES = "unreadable";
