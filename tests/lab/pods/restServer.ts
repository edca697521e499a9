/**
 * Debian's build of restic's REST server on hv1, with the settings of a NixOS configuration. The
 * user, the files, the socket and the flags follow restic-rest-server.nix of nixpkgs. The unit
 * lacks its sandbox, and the host has no firewall.
 */
import { mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { z } from "zod";
import { SUITE, extractPackage, writeLaunchers } from "../../../dev/lab/install/debian";
import { KUBERNETES_IN_GUESTS, kubernetesDirectory } from "../../../dev/lab/kubernetes/ensure";
import { hashOf, makeOnce } from "../../../dev/support/cache";
import { evaluate } from "../../nix/nix";
import { on } from "../lab";

export const REST_HOST = "198.18.0.11";
const UNIT = "restic-rest-server";
const PACKAGES = "restic-rest-server,restic,apache2-utils";
const PROGRAMS = ["restic-rest-server", "restic", "htpasswd"];

/** Strict, so that an option without a counterpart here fails the test. */
const serverOptions = z.strictObject({
  enable: z.literal(true),
  listenAddress: z.string(),
  dataDir: z.string(),
  privateRepos: z.literal(true),
  appendOnly: z.boolean().default(false),
  extraFlags: z.array(z.string()).default([]),
});

export const onRestHost = (script: string): Promise<string> => on("hv1", `set -e\n${script}`);

export async function installRestServer(): Promise<void> {
  const cached = join(kubernetesDirectory, `rest-server-${hashOf(SUITE, PACKAGES, ...PROGRAMS)}`);
  await makeOnce(cached, async (partial) => {
    mkdirSync(partial, { recursive: true });
    await extractPackage(PACKAGES, join(partial, "root"));
    writeLaunchers(partial, join(partial, "root"), PROGRAMS);
  });
  const onHost = join(KUBERNETES_IN_GUESTS, basename(cached));
  await onRestHost(`for name in ${PROGRAMS.join(" ")}; do
    printf '#!/bin/sh\\nexec %s "$@"\\n' ${onHost}/$name >/usr/local/bin/$name
    chmod 755 /usr/local/bin/$name
  done`);
}

/** In place of `nixos-rebuild switch` with these modules. */
export async function switchRestServer(...modules: string[]): Promise<void> {
  const { listenAddress, dataDir, appendOnly, extraFlags } = readServerOptions(modules);
  const flags = ["--path", dataDir, "--private-repos", ...extraFlags];
  if (appendOnly) flags.push("--append-only");
  const socket = `[Socket]\nListenStream=${listenAddress}`;
  const service = [
    `[Unit]\nRequires=${UNIT}.socket\nAfter=${UNIT}.socket`,
    `[Service]\nUser=restic\nUMask=27\nExecStart=/usr/local/bin/${UNIT} ${flags.join(" ")}`,
  ].join("\n");
  await onRestHost(`
    id restic || useradd --system --user-group --create-home --home-dir ${dataDir} restic
    echo 'f ${dataDir}/.htpasswd 0700 restic restic -' | systemd-tmpfiles --create -
    echo '${socket}' >/run/systemd/system/${UNIT}.socket
    echo '${service}' >/run/systemd/system/${UNIT}.service
    systemctl daemon-reload
    systemctl restart ${UNIT}`);
}

function readServerOptions(modules: string[]): z.infer<typeof serverOptions> {
  const merged = modules.map((text) => `options (${text})`).join(" // ");
  return serverOptions.parse(
    evaluate(`let
      options = module:
        (if builtins.isFunction module then module { pkgs = { }; } else module)
          .services.restic.server;
    in ${merged}`),
  );
}
