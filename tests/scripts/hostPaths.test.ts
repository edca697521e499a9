/** The hostPaths of pods on a worker whose root is in memory, with real mounts. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseDiskReport } from "../../src/clients/kube/diskReport";
import { assembleScript } from "../../src/clients/ssh/script";
import { CAN_MOUNT, testIf } from "../machine";

/** `make_root DIRECTORY` makes a root in memory with the programs of this machine. */
const MAKE_ROOT = `make_root() {
  mkdir -p "$1" && mount -t tmpfs root "$1" && cd "$1" && mkdir etc proc run var
  for name in bin dev lib lib64 nix sbin usr; do
    [ ! -e /$name ] || { mkdir $name && mount --rbind /$name $name; }
  done
}`;

/** Answers as kubectl does with the templates. tests/kube/podVolumes.test.ts has the real one. */
const K0S = `#!/bin/sh
case "$2 $3" in
  'get pods') cat /run/pods ;;
  'get pvc') echo "$7" >>/run/asked; cat "/run/pvc-$7" 2>/dev/null || printf %s "$7" ;;
  'get pv') echo "$6" >>/run/asked; cat "/run/pv-$6" ;;
  'annotate node') printf %s "\${6#*=}" >/run/report.new && mv /run/report.new /run/report ;;
esac`;

/**
 * `pods LINE...`: the watch sees these volumes. `container PATH`: starts one that has the path as
 * /data, and sets `data` to that. `report`: prints the first report of the whole unit.
 */
const WORKER = `set -eu
${MAKE_ROOT}
mount -t tmpfs run /run
export PATH=/var:$PATH
mkdir -p /etc/systemd/system /var/lib/k0s
echo x >/var/lib/k0s/kubelet.conf; touch /run/pods
printf 'ExecCondition=sh condition /var/lib/k0s worker token lab\\nExecStart=/var/k0s\\n' \\
  >/etc/systemd/system/k0s.service
pods() { printf '%s\\n' "$@" >/run/pods; sh /var/watch >/dev/null; }
container() {
  make_root /run/container
  mkdir data && mount --bind "$1" data
  unshare --mount chroot . sh -c ': >/started; exec sleep 999' &
  until [ -e started ]; do sleep 0.01; done
  cd / && umount --lazy /run/container
  data=/proc/$!/root/data
}
report() {
  sh /var/unit >/dev/null &
  until [ -e /run/report ]; do sleep 0.01; done
  cat /run/report
}
sh /var/boot start
`;

let place: string;
beforeEach(() => {
  place = mkdtempSync(join(tmpdir(), "host-paths-"));
  mkdirSync(join(place, "var"));
  const files = {
    k0s: K0S,
    systemctl: "#!/bin/sh\n[ ! -e /run/stopped ]",
    boot: assembleScript("host-paths-boot"),
    unit: assembleScript("k0s-disk-watch"),
    watch: `${assembleScript("host-paths-watch")}\nset +e; find_k0s; watch_pod_volumes; true`,
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(place, "var", name), text, { mode: 0o755 });
  }
});
afterEach(() => rmSync(place, { recursive: true }));

/** Boots the worker, runs the commands, and cuts its power. Only /var stays. */
function boot(commands: string): string {
  const enter = `${MAKE_ROOT}; make_root "$0/root" && mount --bind "$0/var" var &&
    mount -t proc proc proc && exec chroot . sh -c "$1"`;
  const namespaces = ["--mount", "--pid", "--fork", "--kill-child"];
  const words = [...namespaces, "sh", "-c", enter, place, WORKER + commands];
  const { status, stdout, stderr } = spawnSync("unshare", words, { encoding: "utf8" });
  const errors = stderr.replace(/.* is on the disk now\n/g, "");
  expect({ status, errors }).toEqual({ status: 0, errors: "" });
  return stdout;
}

const reportAfter = (commands: string) =>
  parseDiskReport({
    name: "kw1",
    annotations: { "pulumi-microvm/disks": boot(`${commands}\nreport`) },
  });

const mountTest = testIf(CAN_MOUNT);

mountTest.each(["/srv/photos", "/photos", "/tmp/data", "/.my 100%2F/a~\\b"])(
  "what a new pod writes to %s survives a power cut, and counts as unsaved",
  (path) => {
    const written = `pods 'path backup= DirectoryOrCreate ${encodeURIComponent(path)}'
      container '${path}'
      echo kept >$data/photo`;
    expect(reportAfter(written)).toMatchObject({ inMemory: [], unsaved: [path] });
    expect(boot(`cat '${path}/photo'; stat -c %a '${path}'`)).toBe("kept\n755\n");
  },
);

mountTest("a file, and the path of a PersistentVolume, survive too", () => {
  const written = `mkdir -p /mnt/data; echo local >/mnt/data/file
    echo 'Directory /mnt/data' >/run/pv-db
    pods 'path backup= FileOrCreate /state.db' 'claim 1 shop db'; echo file >>/state.db`;
  // The PVC has backups of its own.
  expect(reportAfter(written).unsaved).toEqual(["/state.db"]);
  expect(boot("cat /state.db /mnt/data/file")).toBe("file\nlocal\n");
});

const RUNNING = `mkdir -p /srv/old; container /srv/old; pods 'path backup= Any /srv/old'
  echo later >$data/file`;

mountTest("a running container keeps its data in memory, which is reported", () => {
  expect(reportAfter(`${RUNNING}; test -e /srv/old/file`).inMemory).toEqual(["/srv/old"]);
});

mountTest("a shutdown copies it, and has lost nothing", () => {
  boot(`${RUNNING}; sh /var/boot stop`);
  expect(reportAfter("grep -q later /srv/old/file").lost).toEqual([]);
});

mountTest("a power cut meanwhile is reported until the owner clears it", () => {
  expect(reportAfter(`${RUNNING}; sh /var/boot start`)).toMatchObject({
    lost: [],
    lacksRoom: false,
  });
  expect(reportAfter("").lost).toEqual(["/srv/old"]);
  expect(reportAfter("").lost).toEqual(["/srv/old"]);
  expect(reportAfter("rm -r /var/lib/host-paths/.lost").lost).toEqual([]);
});

mountTest("the text of a pod or a PVC becomes neither an option of kubectl nor a line", () => {
  const said = boot(`printf %s --server=a >/run/pvc-db
    pods 'claim 1 shop --kubeconfig%3Da' 'claim 1 shop a%0Apath' 'claim 1 shop db' \\
      'path backup= Any %2Fsrv%0A%2Fforged'
    cat /run/asked; ls /var/lib/host-paths; ls -d /srv* 2>/dev/null || true`);
  expect(said).toBe("db\n");
});

mountTest("its path moves once it has ended", () => {
  const ended = `${RUNNING}; kill -9 $!; wait $! 2>/dev/null || true; pods`;
  expect(reportAfter(ended).inMemory).toEqual([]);
  expect(reportAfter("grep -q later /srv/old/file").lost).toEqual([]);
});

mountTest("a container with the directory above a path would not see it move", () => {
  const both = "mkdir /srv; container /srv; pods 'path backup= Any /srv/new'";
  expect(reportAfter(both).inMemory).toEqual(["/srv/new"]);
});

mountTest("a worker whose k0s is stopped does not use the API", () => {
  expect(boot("touch /run/stopped; pods 'path backup= Any /data'; ls /")).not.toContain("data");
});

mountTest("the mounts and the paths below a path stay", () => {
  const mount = "mkdir -p /var/disk /srv/disk; mount --bind /var/disk /srv/disk";
  boot(`${mount}; echo 1 >/srv/disk/a
    pods 'path backup= Any /srv/inner' 'path backup= Any /srv'
    test -e /srv/disk/a; echo 2 >/srv/inner/b; echo 3 >/srv/c`);
  expect(boot("cat /var/disk/a /srv/inner/b /srv/c")).toBe("1\n2\n3\n");
});

mountTest("an earlier copy is never overwritten", () => {
  boot("pods 'path backup= Any /data'; echo first >/data/file");
  boot("umount /data; echo second >/data/file; pods 'path backup= Any /data'");
  expect(boot("cat /data/file /var/lib/host-paths/data.*/file")).toBe("second\nfirst\n");
});

mountTest("the system's paths, and those that the worker mounts, are left alone", () => {
  const system = ["/", "/proc", "/run/cilium", "/opt/cni/bin", "/var/lib/rook", "/var/log"];
  const lines = [...system, "/var/lib/db", "/nas/media", "/var/empty"].map(
    (path) => `'path backup= DirectoryOrCreate ${path}'`,
  );
  const report = reportAfter(`echo 'nas:/ /nas nfs defaults 0 0' >/etc/fstab
    mkdir -p /var/empty /var/lib/db/a /var/lib/rook/a /var/log/a /var/cache/a
    mkdir -p /var/pvs/pvc-12345678-a
    pods ${lines.join(" ")} 'path backup= Directory /missing' 'path backup= Any /var/pvs' \\
      'path backup=false Any /var/cache'
    test -z "$(ls /var/lib/host-paths 2>/dev/null)"; test ! -e /missing; test ! -e /nas`);
  expect(report).toMatchObject({ inMemory: [], unsaved: ["/var/lib/db"] });
});

mountTest("the report names a disk that lacks space or inodes, and a path that has no room", () => {
  const report = reportAfter(`mkdir -p /var/openebs/local /var/lib/host-paths /data
    mount -t tmpfs -o nr_inodes=10 few /var/openebs/local; (cd /var/openebs/local; touch $(seq 8))
    mount -t tmpfs -o size=64k small /var/lib/host-paths; head -c 99999 /dev/zero >/data/large
    pods 'path backup= Any /data' 2>/dev/null; test -s /data/large; exec 2>/dev/null`);
  const shortage = { mountPoint: "/var/openebs/local", of: "inodes", isFull: false };
  expect(report.shortages).toContainEqual(shortage);
  expect(report).toMatchObject({ inMemory: ["/data"], lacksRoom: true, time: expect.any(Number) });
});
