/** What a site's modules get when they import this package or Pulumi's SDK. */
import { createRequire } from "node:module";
import { SiteModuleError } from "./data";
import { defineSite } from "./define";

/** Outside of a program, these answer with placeholders, which would silently change the site. */
const STACK_READERS = ["Config", "getStack", "getProject", "getOrganization", "isDryRun"];

/** The packages by name, for the site at `file`. `defineSite` alone loads neither of them. */
export function packagesForSite(file: string): Record<string, object> {
  const refusals = Object.fromEntries(STACK_READERS.map((name) => [name, refusal(name)]));
  const runtime = new Proxy({}, { get: refusal("runtime") });
  return {
    "pulumi-microvm": lazyPackage(file, "pulumi-microvm", { defineSite }),
    "@pulumi/pulumi": lazyPackage(file, "@pulumi/pulumi", { ...refusals, runtime }),
  };
}

/** Whether `lazyPackage` has loaded an installed package, and with it the SDK. */
let hasLoadedPackage = false;

/** Throws if a module got the SDK from Node itself, which loads JavaScript without the refusals. */
export function refuseUnguardedSdk(): void {
  const isSdk = (path: string): boolean => path.includes("/node_modules/@pulumi/pulumi/");
  if (hasLoadedPackage || !Object.keys(require.cache).some(isSdk)) return;
  throw new SiteModuleError({
    what: "imports JavaScript that loads Pulumi, but commands also read the site without Pulumi",
    remedy:
      "let shared JavaScript import neither a package of Pulumi nor pulumi-microvm, and call " +
      "defineSite in the .ts file",
  });
}

/** Has the exports `own`. Any other name loads the installed package. */
function lazyPackage(file: string, name: string, own: object): object {
  const load: (id: string) => object = createRequire(file);
  // Each import reads `default` and `then`.
  const known = { ...own, default: undefined, then: undefined };
  return new Proxy(known, {
    has: (): boolean => true,
    get: (_, key): unknown => {
      if (key in known) return Reflect.get(known, key);
      hasLoadedPackage = true;
      return Reflect.get(load(name), key);
    },
  });
}

function refusal(name: string): () => never {
  // An arrow function cannot be called with `new`.
  return function (): never {
    throw new SiteModuleError({
      what: `uses pulumi.${name}, but commands also read the site without Pulumi`,
      remedy: "write the value in the site file of each stack, and pass it to shared modules",
    });
  };
}
