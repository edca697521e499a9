/** The probe and the check `nix` say whether Nix runs on a host, and whether flakes are enabled. */
import { parseHostFacts } from "../../src/clients/host/facts/hostFacts";
import { CHECK } from "../../src/provider/resources/hypervisor/checks";
import { Sandbox } from "./sandbox";

const DISABLED = "flakes are not enabled in Nix";
const wishes = { host: "hv1", bridge: "br0", nic: "eno1", own: [], others: [] };

/** `command`: what prints the settings. Each Nix knows one or both of them. */
test.each([
  ["nix (Nix) 2.31.2", "config show", "flakes nix-command", []],
  ["nix (Nix) 2.8.0", "show-config", "flakes nix-command", []],
  ["nix (Nix) 2.31.2", "config show", "nix-command", [DISABLED]],
  ["nix (Nix) 2.31.2", "none", "", [DISABLED]],
  ["nix (Determinate Nix 3.11.1) 2.31.1", "config show", "", []],
  ["", "none", "", ["nix cannot be run"]],
])("%s, %s: the experimental features %j", (version, command, features, findings) => {
  const box = new Sandbox();
  try {
    const settings = `'${command}') echo 'experimental-features = ${features}' ;;`;
    const runs = version === "" ? "" : `--version) echo '${version}' ;;`;
    box.write("bin/nix", `#!/bin/sh\ncase $* in ${runs} ${settings} *) exit 1 ;; esac\n`);
    const facts = parseHostFacts("hv1", box.ask(["probe", "read"]).split("\n"), 0);
    expect(CHECK.nix(facts, wishes).map(({ what }) => what)).toEqual(findings);
  } finally {
    box.remove();
  }
});
