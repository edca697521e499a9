/**
 * The test files that `npm test` leaves to `npm run test:lab`. What they test starts many
 * processes, so each takes about 10 s of processor time or more.
 */
export const SLOW_FILES = [
  "scripts/backup",
  "scripts/claims",
  "scripts/content",
  "scripts/crash",
  "scripts/dailyCheckSweep",
  "scripts/disk",
  "scripts/growth",
  "scripts/k0sGuest",
  "scripts/leaving",
  "scripts/locks",
  "scripts/model",
  "scripts/move",
  "scripts/moveKills",
  "scripts/pciDevices",
  "scripts/rename",
  "scripts/silence",
  "scripts/stackKey",
  "scripts/system",
  "scripts/takeover",
  "scripts/taps",
  "scripts/wipe",
  "unit/operations/setup/init/gitops",
  "unit/operations/setup/init/import",
  "unit/provider/resources/gitSeed/gitSeed",
  "unit/site/module/load",
  "unit/sweep/ending",
  "unit/sweep/guards",
  "unit/sweep/status",
].map((name) => `tests/${name}.test.ts`);
