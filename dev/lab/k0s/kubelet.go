package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Only the root of a QEMU worker has this archive, with containerd and the kubelet: lab/vms.
const imageArchive = "/images.tar"

// kubeletOptions are what a guest needs that is not a VM: containers.go.
type kubeletOptions struct {
	// Further arguments.
	containerd, kubelet []string
	// Of the kubelet's configuration.
	settings object
}

// startKubelet runs the real containerd and kubelet. As with k0s, their end leaves the containers
// running, and the kubelet manages cgroups without systemd.
func (w *worker) startKubelet(
	ctx context.Context, kubeconfigPath string, options kubeletOptions,
) (func(), error) {
	socket := filepath.Join(w.vars.RunDir, "containerd.sock")
	config, err := w.writeKubeletConfig(socket, options.settings)
	if err != nil {
		return nil, err
	}
	containerd, err := supervise(w.vars, "containerd", append([]string{
		"--root=" + filepath.Join(w.vars.DataDir, "containerd"),
		"--state=" + filepath.Join(w.vars.RunDir, "containerd"),
		"--address=" + socket, "--log-level=warn",
	}, options.containerd...), defaultGrace)
	if err != nil {
		return nil, err
	}
	var kubelet *process
	if err = w.importImages(ctx, socket); err == nil {
		kubelet, err = supervise(w.vars, "kubelet", slices.Concat([]string{
			"--root-dir=" + w.vars.KubeletRootDir,
			"--cert-dir=" + filepath.Join(w.vars.KubeletRootDir, "pki"),
			"--config=" + config, "--kubeconfig=" + kubeconfigPath,
			"--node-labels=" + strings.Join(w.labels, ","),
			"--register-with-taints=" + strings.Join(w.taints, ","),
		}, options.kubelet, strings.Fields(w.kubeletArguments)), defaultGrace)
	}
	if err != nil {
		containerd.stop()
		return nil, err
	}
	return func() {
		kubelet.stop()
		containerd.stop()
	}, nil
}

// importImages waits for containerd, and imports the archive if the guest has one. It does that
// once for each data directory, because it is slow under emulation.
func (w *worker) importImages(ctx context.Context, socket string) error {
	mark := filepath.Join(w.vars.DataDir, "containerd", "lab-images")
	return retry(ctx, 33, 125*time.Millisecond, 4*time.Second, func() error {
		if !exists(socket) {
			return errors.New("containerd does not listen")
		}
		if exists(mark) || !exists(imageArchive) {
			return nil
		}
		output, err := exec.CommandContext(ctx, "ctr", "--address", socket, "--namespace", "k8s.io",
			"images", "import", imageArchive).CombinedOutput()
		if err != nil {
			return fmt.Errorf("failed to import the images: %w: %s", err, output)
		}
		return os.WriteFile(mark, nil, 0o644)
	})
}

// writeKubeletConfig names no cluster DNS by default, because the lab's CoreDNS answers no query.
func (w *worker) writeKubeletConfig(socket string, more object) (string, error) {
	file, err := readKubeconfig(w.vars.KubeletAuthConfigPath)
	if err != nil {
		return "", err
	}
	ca := filepath.Join(w.vars.RunDir, "kubelet-ca.crt")
	path := filepath.Join(w.vars.RunDir, "kubelet.json")
	settings := object{
		"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
		"authentication":           object{"x509": object{"clientCAFile": ca}},
		"containerRuntimeEndpoint": "unix://" + socket,
		"serverTLSBootstrap":       true,
		"volumePluginDir":          "/usr/libexec/k0s/kubelet-plugins/volume/exec",
	}
	maps.Copy(settings, more)
	text, err := json.Marshal(settings)
	return path, errors.Join(err, os.WriteFile(path, text, 0o600),
		os.WriteFile(ca, file.Clusters[0].Cluster.CertificateAuthorityData, 0o644))
}
