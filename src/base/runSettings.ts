/** Reads the settings of this run of Pulumi: contract/runSettings.ts. */
import { RUN_SETTINGS_ENV, runSettingsSchema } from "../contract/runSettings";
import type { RunSettings } from "../contract/runSettings";

/** Empty if no command of ours has started the run. Throws if the variable is malformed. */
export function readRunSettings(): RunSettings {
  return runSettingsSchema.parse(JSON.parse(process.env[RUN_SETTINGS_ENV] || "{}"));
}
