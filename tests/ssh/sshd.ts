/** A real sshd on loopback. It runs in a private copy of the lab's Debian root, with its users. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { startProgram } from "../../src/base/process";
import { debianRoot } from "../../dev/lab/install/debian";

export interface Sshd {
  port: number;
  /** It listens there too, and allows only passwords. */
  passwordPort: number;
  hostKey: string;
  /** Replaces the authorized keys of root and ops. ops has sudo. alice has the keys of ops. */
  authorize: (keys: { root?: string[]; ops?: string[] }) => void;
  stop: () => Promise<unknown>;
}

/** Creates FILE and FILE.pub. Returns the public key. */
export function keygen(file: string, ...options: string[]): string {
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "", "-f", file, ...options]);
  return readFileSync(`${file}.pub`, "utf8").trim();
}

const START = `
  mount -t tmpfs none "$2/layers" && cd "$2/layers" && mkdir upper work root
  mount -t overlay none -o "lowerdir=$1,upperdir=upper,workdir=work" root
  mkdir -p root/test root/run/sshd
  mount --bind "$2" root/test && mount --rbind /dev root/dev && mount -t proc none root/proc
  printf '%s\\n' ops:x:1000:1000::/:/bin/sh alice:x:1001:1001::/:/bin/sh >>root/etc/passwd
  printf '%s:*:1::::::\\n' ops alice >>root/etc/shadow
  printf 'Defaults !fqdn\\nops ALL=NOPASSWD: ALL\\n' >root/etc/sudoers.d/ops
  echo "127.0.0.1 localhost $(uname -n)" >root/etc/hosts
  echo 0123456789abcdef0123456789abcdef >root/etc/machine-id
  exec chroot root /usr/sbin/sshd -D -e -f /test/sshd_config`;

export async function startSshd(directory: string, more: string[] = []): Promise<Sshd> {
  mkdirSync(join(directory, "layers"), { recursive: true });
  const hostKey = keygen(join(directory, "host"));
  const [port, passwordPort] = await Promise.all([freePort(), freePort()]);
  const lines = [
    ...more,
    // The default key exchange takes most of the time of a login. Of two lines, the first counts.
    "KexAlgorithms curve25519-sha256",
    ...[port, passwordPort].map((one) => `ListenAddress 127.0.0.1:${one}`),
    ...["HostKey /test/host", "AuthorizedKeysFile /test/%u.keys", "StrictModes no"],
    ...["PidFile none", "PerSourcePenalties no", "PasswordAuthentication no"],
    ...[`Match LocalPort ${passwordPort}`, "PubkeyAuthentication no", "PasswordAuthentication yes"],
  ];
  writeFileSync(join(directory, "sshd_config"), `${lines.join("\n")}\n`);
  const script = ["sh", "-ec", START, "sh", await debianRoot(), directory];
  const { child, finished } = startProgram("unshare", ["--mount", ...script]);
  await new Promise<void>((resolve, reject) => {
    let printed = "";
    child.stderr?.on("data", (text: string) => {
      printed += text;
      if (printed.match(/Server listening/g)?.length === 2) resolve();
    });
    finished.then(({ stderr }) => reject(new Error(`sshd ended: ${stderr}`)), reject);
  });
  return {
    port,
    passwordPort,
    hostKey,
    authorize: ({ root = [], ops = [] }) => {
      for (const [user, keys] of Object.entries({ root, ops, alice: ops })) {
        writeFileSync(join(directory, `${user}.keys`), `${keys.join("\n")}\n`, { mode: 0o644 });
      }
    },
    stop: () => (child.kill(), finished),
  };
}

function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const address = server.address();
      server.close(() => resolve(typeof address === "object" ? (address?.port ?? 0) : 0));
    });
  });
}
