/** Remedies that several errors share. Each ends with its command, so that it can be copied. */

export const checkK0sLog = (vm: string): string =>
  `Check the log of k0s: pulumi-microvm ssh ${vm} journalctl -u k0s`;
