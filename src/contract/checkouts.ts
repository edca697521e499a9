/**
 * Paths of inputs that differ between checkouts of equal content: where they are, and their commit.
 * A merge has another commit than the pull request. The hash of a plan does not cover them. Pure.
 */
export const CHECKOUT_SPECIFIC_INPUTS: Readonly<Record<string, readonly string[]>> = {
  "microvm:index:FluxHandOver": ["tree"],
  "microvm:index:FluxWatch": ["tree"],
  "microvm:index:GitSeed": ["directory", "commit"],
  "microvm:index:FluxControllers": ["manifests"],
  // The adopter's source and faults are messages that can name absolute paths.
  "microvm:index:Seed": ["chart.path", "adopter.source", "adopter.faults"],
  // Its digest covers the commit.
  "microvm:index:SiteBackup": ["directories", "settingsFile", "siteFile", "files"],
  // A relative path in the site file becomes absolute.
  "pulumi:providers:microvm": ["identityFiles"],
};
