package main

import (
	"os"
	"os/exec"
	"path"
	"strings"
)

// The images of real pods. Each has busybox, like Alpine. They contain no program, but link to
// those of the node, which lab/pods/node/runc mounts. So a pull copies only some kilobytes.

const nodeMount = "/node"

// files maps a path to a script, which begins with "#!", or to the target of a link. A path that
// ends with "/" is a directory in which everybody can write.
type files map[string]string

type image struct {
	entrypoint []string
	// Empty: root.
	user  string
	files files
	// NAME=VALUE, beside PATH.
	variables []string
}

// gnuPrograms are those that docs/apps.md runs to move files, in Debian's image.
var gnuPrograms = strings.Fields("bash df find grep ls sh sha256sum sleep sort sync tar")

// labImages has the images by the last two parts of their names. Each exists with every tag.
func labImages() map[string]image {
	programs := nodeMount + os.Getenv(podProgramsVariable)
	k0s, pod := programs+"/k0s/k0s", programs+"/pods/pod"
	idle := image{entrypoint: []string{pod, "pause"}}
	flux := func(name string) image {
		// The lab has no notification-controller, and one replica needs no election.
		const options = ` "$@" --events-addr= --enable-leader-election=false`
		return scripted(name, programs+"/flux/"+name+options)
	}
	gitea := scripted("run-gitea", programs+"/gitea/gitea web --config /data/app.ini")
	gitea.files["/usr/sbinx/configure_gitea.sh"] =
		script(k0s + " " + giteaCommand + " " + programs + "/gitea/gitea")
	gitea.files.link("git", "bash")
	// The images have no /etc/passwd.
	gitea.variables = []string{"USER=root"}
	return map[string]image{
		"lab.invalid/pause":           idle,
		"lab.invalid/coredns":         idle,
		"lab.invalid/app":             {entrypoint: []string{pod, "app"}},
		"registry.example.org/hello":  {entrypoint: []string{pod, "hello"}},
		"library/busybox":             {},
		"library/debian":              {files: files{}.link(gnuPrograms...)},
		"library/python":              {files: files{}.link("python3")},
		"library/postgres":            postgresImage(programs + "/postgres"),
		"fluxcd/source-controller":    flux("source-controller"),
		"fluxcd/kustomize-controller": flux("kustomize-controller"),
		"fluxcd/helm-controller":      flux("helm-controller"),
		"docker.gitea.com/gitea":      gitea,
		"openebs/provisioner-localpv": scripted("provisioner-localpv", k0s+" "+provisionerCommand),
		"cilium/cilium":               scripted("cilium-agent", pod+" pause"),
		"cilium/operator-generic":     scripted("cilium-operator-generic", k0s+" "+ciliumCommand),
		"rook/ceph":                   scripted("rook", k0s+" "+rookCommand),
		"ceph/ceph":                   idle,
		"cephcsi/cephcsi":             idle,
	}
}

// postgresImage works only after providePostgres of lab/pods/postgres.ts. Its user is nobody.
func postgresImage(directory string) image {
	links := files{"/etc/passwd": nodeMount + "/usr/share/base-passwd/passwd.master"}
	for _, name := range strings.Fields("initdb pg_amcheck pg_ctl pgbench psql") {
		links["/usr/bin/"+name] = directory + "/programs/" + name
	}
	// The C library must be that of the node's loader.
	libraries := "/usr/lib/x86_64-linux-gnu:" + directory + "/usr/lib/x86_64-linux-gnu"
	return image{user: "65534", files: links, variables: []string{"LD_LIBRARY_PATH=" + libraries}}
}

func script(command string) string { return "#!/bin/sh\nexec " + command + "\n" }

// scripted is an image whose program `name` runs a command.
func scripted(name, command string) image {
	program := "/usr/local/bin/" + name
	return image{entrypoint: []string{program}, files: files{program: script(command)}}
}

// link adds programs of the node.
func (f files) link(programs ...string) files {
	for _, name := range programs {
		f["/usr/bin/"+name] = nodeMount + "/usr/bin/" + name
	}
	return f
}

// baseFiles are in every image.
func baseFiles() (files, error) {
	base := files{"/tmp/": "", "/data/": "", "/root/": "", "/bin": "usr/bin"}
	for _, directory := range []string{"/lib", "/lib64", "/usr/lib", "/usr/share"} {
		base[directory] = nodeMount + "/usr/" + path.Base(directory)
	}
	applets, err := exec.Command("busybox", "--list").Output()
	for _, name := range strings.Fields(string(applets)) {
		base["/usr/bin/"+name] = nodeMount + "/usr/bin/busybox"
	}
	return base, err
}
