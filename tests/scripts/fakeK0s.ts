/**
 * A small k0s in the sandbox, with what the scripts rely on: its commands and their habits, its
 * files, and its unit, whose condition is the real one. `$BOX/k0s` has what a test decides:
 * `blocked` (status never answers), `slow` (so many calls until the API answers), `no-namespace`
 * (so many until it has kube-system), `no-kind` (so many until it knows etcdmembers), `owner` (the
 * ConfigMap of the owner), `alarms` (of etcd), `controllers`, `leases`, `nodes`, `configmaps`, `pv`
 * and `pvc` (the lines of objects that kubectl prints), `no-patch` (a webhook refuses volumes).
 * `account` has the UID of the ServiceAccount of the kubeconfig.
 * `pv-at-start` has the lines of `pv` at each start of kube-controller-manager.
 */
import * as fs from "node:fs";
import { assembleScript } from "../../src/clients/ssh/script";
import type { Sandbox } from "./sandbox";

/** A certificate of a CA. It is valid until 2126. */
export const CA = `-----BEGIN CERTIFICATE-----
MIIBhzCCAS2gAwIBAgIUInnwhgdb6XoWbfs3q9jAbJ4sIOswCgYIKoZIzj0EAwIw
GDEWMBQGA1UEAwwNa3ViZXJuZXRlcy1jYTAgFw0yNjExMjYyMzM4MzZaGA8yMTI2
MTEwMjIzMzgzNlowGDEWMBQGA1UEAwwNa3ViZXJuZXRlcy1jYTBZMBMGByqGSM49
AgEGCCqGSM49AwEHA0IABMW/ZGfDRnAG72VCzhYVK139Msgc2eudr9G43Gia5BHf
MLT5mujkO/F+xiQeFQiDEBO2y48/aSK1EaW1ux3ILVujUzBRMB0GA1UdDgQWBBR+
A1Tz4Qmjmr1rabg1MS3oooAFSzAfBgNVHSMEGDAWgBR+A1Tz4Qmjmr1rabg1MS3o
ooAFSzAPBgNVHRMBAf8EBTADAQH/MAoGCCqGSM49BAMCA0gAMEUCIQDDBAucZopr
VDFt4KLQ7F7Zh+lCeJxaMrQrCBKZ7kZ1CgIgZXx930WjuPdfrHMdZYtNYRdiDuEN
HiP5snQfirADSG4=
-----END CERTIFICATE-----
`;
/** The certificate of the API. It is valid until 2100. */
const SERVER = `-----BEGIN CERTIFICATE-----
MIIBJTCBzQIUGv+uqq0hhCtGFc1ihn3yaAeP/oswCgYIKoZIzj0EAwIwFTETMBEG
A1UEAwwKa3ViZXJuZXRlczAgFw0yNjEyMjUxODI4NDZaGA8yMTAwMDYzMDE4Mjg0
NlowFTETMBEGA1UEAwwKa3ViZXJuZXRlczBZMBMGByqGSM49AgEGCCqGSM49AwEH
A0IABKLNEuKMcwpEv0PdSFvANIJ+e+NWcM/gIn+omJEjY9XT5UPNp5reRJ7t9jSZ
qOwrNlS//glcWqXrlr1S5nMZ02gwCgYIKoZIzj0EAwIDRwAwRAIgSVrCfdfu+4r+
hdl5a2GE2zLCQSAGnm58JEf7WOtz1CsCIA3WwDA7WMh52M6+FvJPMlrmMr3yqQVi
qU8/QHYiYhYY
-----END CERTIFICATE-----
`;
/** A client certificate. It is valid until 2110. */
const CLIENT = `-----BEGIN CERTIFICATE-----
MIIBLjCB1QIUe76/xHwSDlgx6f6QHzI7RcgovR0wCgYIKoZIzj0EAwIwGTEXMBUG
A1UEAwwOcHVsdW1pLW1pY3Jvdm0wIBcNMjYxMjI1MTgyODQ2WhgPMjExMDA2Mjgx
ODI4NDZaMBkxFzAVBgNVBAMMDnB1bHVtaS1taWNyb3ZtMFkwEwYHKoZIzj0CAQYI
KoZIzj0DAQcDQgAEQH9t9nkG3TQlxitKEuZYJk4SPRE3AKuNy8PEi0sTFST7b/KE
ssumlREb0Ak+qdkco7X28uAqEf+yK30Izv+fCjAKBggqhkjOPQQDAgNIADBFAiEA
wXVmjsQr8BGM3bfX6/XwdbpVme+HtXqFonfW+tw5jaMCIH3KPj/c0HbZzHYkYie1
+6zUhhHUyoRATQMPslcgdbTb
-----END CERTIFICATE-----
`;
/** A certificate of a kubelet. It was valid until 2025. */
export const EXPIRED = `-----BEGIN CERTIFICATE-----
MIIBTzCB9aADAgECAgEBMAoGCCqGSM49BAMCMDExFTATBgNVBAoMDHN5c3RlbTpu
b2RlczEYMBYGA1UEAwwPc3lzdGVtOm5vZGU6a3cxMB4XDTI0MDEwMTAwMDAwMFoX
DTI1MDEwMTAwMDAwMFowMTEVMBMGA1UECgwMc3lzdGVtOm5vZGVzMRgwFgYDVQQD
DA9zeXN0ZW06bm9kZTprdzEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAATg9LvB
a8deYu2eZfpXPDryOaAU13+op8KmJF12GdoWItdzHpeaT6iO2G1XhaY2KbizokQ0
cJwjKtJQrl6hqqUvMAoGCCqGSM49BAMCA0kAMEYCIQDMqPsuwIgoJPOVYEIaBzdY
DVaAKK8FwZ+NtzfOjTqlHgIhAPrupLJvWG2KOGaFwdNRqo5kFW8S8jfzyd2xftOT
WZOw
-----END CERTIFICATE-----
`;
export const CA_FINGERPRINT =
  "91:5C:1D:42:B4:17:03:56:43:C6:26:0F:A3:4D:05:B1:" +
  "7B:D0:F5:5E:6D:C0:CD:14:A5:7E:6F:38:65:49:42:0B";

const PROGRAM = `
PATH=$REAL_PATH
data=$BOX/data
running() { [ -n "$(ls "$BOX/units")" ] || kill -0 "$(cat "$BOX/k0s/pid")"; } 2>/dev/null
case "$1 $2" in
  'controller '*)
    case " $* " in *' --disable-components=kube-controller-manager '*) ;; *)
      cat "$BOX/k0s/pv" >>"$BOX/k0s/pv-at-start" ;;
    esac
    echo $$ >"$BOX/k0s/pid"
    exec sleep 20 ;;
  'version ') echo v1.36.3+k0s.2 ;;
  'status '*)
    [ ! -e "$BOX/k0s/blocked" ] || { trap '' TERM; while :; do sleep 1; done; }
    running || { echo "Error: can't get status" >&2; exit 1; }
    if [ "$2" = --out=json ]; then cat "$BOX/k0s/status"; else echo 'Version: v1.36.3+k0s.2'; fi ;;
  'kubectl get')
    running || exit 1
    case $3 in
      configmap) cat "$BOX/k0s/owner" 2>/dev/null; exit 0 ;;
      serviceaccount) cat "$BOX/k0s/account" 2>/dev/null; exit 0 ;;
      namespace) exit 0 ;;
      etcdmembers)
        kinds=$(cat "$BOX/k0s/no-kind" 2>/dev/null || echo 0)
        [ "$kinds" -eq 0 ] || { echo $((kinds - 1)) >"$BOX/k0s/no-kind"; exit 1; }
        cat "$BOX/k0s/controllers"; exit 0 ;;
      leases | nodes | configmaps | pv | pvc) cat "$BOX/k0s/$3"; exit 0 ;;
    esac
    left=$(cat "$BOX/k0s/slow" 2>/dev/null || echo 0)
    [ "$left" -eq 0 ] || { echo $((left - 1)) >"$BOX/k0s/slow"; exit 1; }
    printf ok ;;
  'kubectl --server='*)
    address=\${2#*//}
    [ ! -e "$BOX/k0s/answers-\${address%:*}" ] || printf ok ;;
  'kubectl create')
    running && [ ! -e "$BOX/k0s/owner" ] || exit 1
    namespaces=$(cat "$BOX/k0s/no-namespace" 2>/dev/null || echo 0)
    [ "$namespaces" -eq 0 ] || { echo $((namespaces - 1)) >"$BOX/k0s/no-namespace"; exit 1; }
    for word do case $word in
      --from-literal=stack=*) stack=\${word##*=} ;;
      --from-literal=project=*) project=\${word##*=} ;;
    esac; done
    printf '%s\t%s' "$stack" "$project" >"$BOX/k0s/owner" ;;
  'token create')
    running || exit 1
    echo "abc123 $*" >>"$BOX/k0s/tokens"
    echo 'level=info' >&2
    printf '%s' "$(cat "$BOX/k0s/token")" ;;
  'kubectl label')
    grep -q "^\${4#bootstrap-token-} " "$BOX/k0s/tokens" || exit 1
    sed -i "s|^\${4#bootstrap-token-} .*|& $6|" "$BOX/k0s/tokens" ;;
  'kubectl annotate') running || exit 1; echo "$3 $4 $5" >>"$BOX/k0s/annotated" ;;
  'kubectl patch')
    running || exit 1
    echo "$*" >>"$BOX/k0s/patched"
    [ "$3" = pv ] || exit 0
    [ ! -e "$BOX/k0s/no-patch" ] || { echo 'denied by a webhook' >&2; exit 1; }
    for name do
      case $name in -*) ;; *) sed -i "s/^$name Delete/$name Retain/" "$BOX/k0s/pv" ;; esac
    done ;;
  'kubectl delete')
    running || exit 1
    [ "$3" = secrets ] || { echo "$3 $4" >>"$BOX/k0s/deleted"; exit 0; }
    left=$(cat "$BOX/k0s/slow" 2>/dev/null || echo 0)
    [ "$left" -eq 0 ] || { echo $((left - 1)) >"$BOX/k0s/slow"; exit 1; }
    [ "$3 $4" = 'secrets --namespace=kube-system' ] || exit 1
    sed -i "\\| \${5#--selector=}$|d" "$BOX/k0s/tokens" ;;
  'etcd member-list') running || exit 1; cat "$BOX/k0s/members" ;;
  'etcd leave')
    for address do :; done
    grep -q "//\${address#--peer-address=}:" "$BOX/k0s/members" || {
      echo 'Error: peer not found' >&2; exit 1; }
    echo '{"members":{}}' >"$BOX/k0s/members" ;;
  'backup '*)
    running || exit 1
    echo "PLAINTEXT" >"$TMPDIR/snapshot"
    stat -L -c %a "$TMPDIR" >"$BOX/k0s/private"
    case $TMPDIR in
      *"$data"*) echo "\${TMPDIR#"$data/"}/snapshot" ;;
      *) echo snapshot ;;
    esac >"$BOX/k0s/entry"
    [ ! -e "$BOX/k0s/backup-fails" ] || { echo 'Error: no space' >&2; exit 1; }
    echo "PLAINTEXT" ;;
  'restore '*)
    cat >"$TMPDIR/archive"
    grep -q "PLAINTEXT" "$TMPDIR/archive" || { echo 'Error: unexpected EOF' >&2; exit 1; }
    mkdir -p "$data/etcd/member/snap" "$data/etcd/member/wal" "$data/pki"
    : >"$data/etcd/member/snap/db"
    [ ! -e "$BOX/k0s/restore-fails" ] || { echo 'Error: no space' >&2; exit 1; } ;;
  'kubeconfig create')
    echo "$3 $*" >>"$BOX/k0s/identities"
    cp "$BOX/k0s/client" "$data/pki/$3.crt"
    echo PRIVATE >"$data/pki/$3.key"
    echo 'apiVersion: v1' ;;
  *) echo "unexpected: k0s $*" >&2; exit 1 ;;
esac
`;

/** What systemd and k0s do is not killed with the script. */
const SYSTEMCTL = `
PATH=$REAL_PATH
case $1 in
  is-active)
    if [ -e "$BOX/units/$2" ]; then echo active; else echo inactive; exit 3; fi ;;
  reset-failed) ;;
  show) [ "$2" != --property=InvocationID ] || echo 1f ;;
  stop)
    [ -e "$BOX/units/$2" ] || [ -e "$BOX/etc/$2" ] || {
      echo "Failed to stop $2: Unit $2 not loaded." >&2; exit 5; }
    rm -f "$BOX/units/$2" ;;
  restart) echo restart >>"$BOX/k0s/restarts" ;;
  start)
    sh "$BOX/condition" "$BOX/data" "$(cat "$BOX/k0s/role")" "$BOX/k0stoken" production \\
      >>"$BOX/k0s/said" 2>&1 || exit 0
    cat "$BOX/run/k0s.env" >>"$BOX/k0s/starts"
    cat "$BOX/k0s/pv" >>"$BOX/k0s/pv-at-start"
    mkdir -p "$BOX/data/etcd/member/snap" "$BOX/data/etcd/member/wal" "$BOX/data/pki"
    : >"$BOX/data/etcd/member/snap/db"
    : >"$BOX/data/kubelet.conf"
    cp "$BOX/k0s/ca" "$BOX/data/pki/ca.crt"
    cp "$BOX/k0s/server" "$BOX/data/pki/server.crt"
    : >"$BOX/units/k0s.service" ;;
esac
`;

/** Its output shows the recipients, and hides the rest. */
const AGE = `
PATH=$REAL_PATH
[ "$1 $2" = '--encrypt --recipients-file' ] || exit 2
[ ! -e "$BOX/k0s/age-fails" ] || { echo 'age: error: malformed recipient' >&2; exit 1; }
echo "for $(tr '\\n' ' ' <"$3")"
base64`;

const ETCD = `
PATH=$REAL_PATH
case "$*" in
  *--noproxy*/members) cat "$BOX/k0s/peers" ;;
  *) cat "$BOX/k0s/alarms" ;;
esac`;

export function installK0s(box: Sandbox, role: "controller" | "worker" = "controller"): void {
  const program = (name: string, text: string): void =>
    fs.writeFileSync(box.path("bin", name), `#!/bin/sh\n${text}`, { mode: 0o755 });
  for (const directory of ["k0s", "data"]) fs.mkdirSync(box.path(directory));
  program("k0s", PROGRAM);
  program("age", AGE);
  program("systemctl", SYSTEMCTL);
  // Of etcd's JSON gateway, and of its peer port.
  program("curl", ETCD);
  box.write("condition", box.moved(assembleScript("k0s-condition")));
  box.write("k0s/role", role);
  box.write("k0s/ca", CA);
  for (const kind of ["pv", "pvc"]) box.write(`k0s/${kind}`, "");
  box.write("k0s/server", SERVER);
  box.write("k0s/client", CLIENT);
  box.write("k0s/alarms", '{"header":{}}');
  box.write("k0s/members", '{"members":{"kc1":"https://192.0.2.21:2380"}}\n');
  const words = [box.path("condition"), box.path("data"), role, box.path("k0stoken"), "production"];
  box.write(
    "etc/k0s.service",
    `[Service]\nExecCondition=/bin/sh ${words.join(" ")}\n` +
      `ExecStart=${box.path("bin", "k0s")} ${role} --data-dir=/x $K0S_TOKEN_ARGUMENT\n`,
  );
}

/**
 * k0s of an imported VM, which runs with data. Its unit `name` is as k0s-nix writes it: without our
 * condition.
 */
export function installStrangeK0s(box: Sandbox, role: "controller" | "worker", name = "k0s"): void {
  installK0s(box, role);
  fs.rmSync(box.path("etc/k0s.service"));
  box.write(
    `etc/${name}.service`,
    `[Service]\nExecStart=${box.path("bin", "k0s")} ${role} --data-dir=${box.path("data")} ` +
      `--config=/x-k0s.yaml --profile worker --token-file=${box.path("k0stoken")} \n`,
  );
  for (const directory of ["etcd/member/snap", "etcd/member/wal", "pki"]) {
    fs.mkdirSync(box.path("data", directory), { recursive: true });
  }
  const ca = role === "controller" ? "pki/ca.crt" : "kubelet.conf";
  const text = `    certificate-authority-data: ${Buffer.from(CA).toString("base64")}\n`;
  box.write(`data/${ca}`, role === "controller" ? CA : text);
  box.write("data/etcd/member/snap/db", "");
  box.write("k0stoken", "\n# Token removed after the join\n");
  box.write(`units/${name}.service`, "");
}
