/**
 * The version of @pulumi/kubernetes in package.json. The engine installs the plugin with this
 * version.
 */
export const PLUGIN_VERSION = "4.34.2";
