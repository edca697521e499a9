/**
 * The environment variable with the hypervisors that one run of Pulumi treats as in maintenance,
 * separated by commas. The CLI sets it. Unlike `maintenance: true` in the provider's configuration,
 * it also holds for the refresh, which uses the configuration of the last `up`, and is not stored.
 */
export const LEFT_OUT_HOSTS_ENV = "PULUMI_MICROVM_LEFT_OUT_HOSTS";
