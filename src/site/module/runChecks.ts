/** The checks that strictness.ts writes into a site's modules. They run with those modules. */
import type { FaultAndRemedy } from "../../contract/faults";
import { SiteModuleError, findSpreadFault } from "./data";
import { findOwnFrame } from "./thrown";

/** The name under which a module finds `siteRunChecks`. */
export const RUN_CHECKS_GLOBAL = "__siteRunChecks";

const deferred: (() => void)[] = [];

export const siteRunChecks = {
  /** Throws unless the module that `load` finds as `source` has run, and exports the name. */
  requireExport(load: NodeJS.Require, source: string, name: string): void {
    if (!(name in load(source))) {
      const what = `${source} exports no value with the name ${name}`;
      refuse({ what, remedy: "correct the name, or write type before a type" });
    }
    if (load.cache[load.resolve(source)]?.loaded === false) {
      const what = `${name} is used before ${source} has run, because the imports form a circle`;
      refuse({ what, remedy: "import it from a module outside of that circle" });
    }
  },

  /** Returns the value of `{ ...value }`. */
  spread(value: unknown): unknown {
    const fault = findSpreadFault(value);
    if (fault !== undefined) refuse({ ...fault, what: `the value after ... ${fault.what}` });
    return value;
  },

  /** For a check that must wait for all modules: in a circle of imports, one has not run yet. */
  defer(check: () => void): void {
    deferred.push(check);
  },
};

export function runDeferredSiteChecks(): void {
  for (const check of deferred) check();
}

function refuse({ what, remedy }: FaultAndRemedy): never {
  const place = findOwnFrame(new Error().stack ?? "");
  throw new SiteModuleError({ what: place ? `at ${place}: ${what}` : what, remedy });
}
