/**
 * What a command tells the program and the provider about one run of Pulumi. Pure.
 *
 * The command puts the settings into one environment variable, which the engine passes on. A
 * resource finds them in `Context.run`. Plain Pulumi has none.
 */
import { z } from "zod";

export const RUN_SETTINGS_ENV = "PULUMI_MICROVM_RUN";

export const runSettingsSchema = z
  .object({
    /** The command asks about each loss after this preview, and gets a survey of the data. */
    isPreview: z.boolean(),
    /**
     * The hypervisors that count as in maintenance. Unlike `maintenance: true` in the provider's
     * configuration, this is not stored, and also holds for the refresh.
     */
    leftOutHosts: z.array(z.string()).readonly(),
    /** Objects of the user's program that exist in the cluster are taken over. */
    adoptsObjects: z.boolean(),
    /** The program ends when the VMs run, before it registers the cluster. */
    isMachinesOnly: z.boolean(),
    /** Some PVCs get their data later, so Flux's health checks may fail. */
    areClaimsPending: z.boolean(),
    /** The user has confirmed the plan of a recovery, which has considered the backups. */
    isRecovery: z.boolean(),
    /** The command makes backups after the run, so the run makes no first ones. */
    makesBackups: z.boolean(),
    /** The command that holds the cluster's lock. The run shares it. */
    lockHolder: z.string(),
    /** Of a temporary cluster. */
    lease: z.object({ holder: z.string(), expires: z.string() }),
  })
  .partial();
export type RunSettings = z.infer<typeof runSettingsSchema>;

/** The variable that gives a process these settings. */
export const runSettingsVariable = (settings: RunSettings): Record<string, string> => ({
  [RUN_SETTINGS_ENV]: JSON.stringify(settings),
});
