package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Real pods in a guest that is itself a container. The kubelet and containerd are real. This
// process is their registry, their DNS, and what the agents of Cilium and OpenEBS do on a node.

// containerTools is the directory of lab/pods/programs.ts. Empty: the lab simulates its pods.
func containerTools() string {
	programs := os.Getenv(podProgramsVariable)
	if tools := filepath.Join(programs, "pods"); programs != "" && exists(tools) {
		return tools
	}
	return ""
}

// runCtr is the real ctr, with the socket and the namespace of k0s (cmd/ctr/ctr.go).
func runCtr(_ context.Context, args []string) error {
	vars, err := commandVars(commonFlags{})
	if err != nil {
		return err
	}
	program, err := exec.LookPath("ctr")
	if tools := containerTools(); tools != "" {
		program = filepath.Join(tools, "bin", "ctr")
	} else if err != nil {
		return fmt.Errorf("this lab simulates its pods, and has no containerd: %w", err)
	}
	socket := filepath.Join(vars.RunDir, "containerd.sock")
	words := append([]string{"ctr", "--address", socket, "--namespace", "k8s.io"}, args...)
	return syscall.Exec(program, words, os.Environ())
}

// startContainers returns how to stop the kubelet. The other parts end with `background`.
func (w *worker) startContainers(
	ctx, background context.Context, kubeconfigPath string,
) (func(), error) {
	tools := containerTools()
	if output, err := exec.Command(filepath.Join(tools, "prepare")).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("failed to prepare the guest for containers: %w: %s", err, output)
	}
	if err := os.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(tools, "bin")); err != nil {
		return nil, err
	}
	if err := markFirstStart(w.vars); err != nil {
		return nil, err
	}
	client, err := kubeClientFromFile(kubeconfigPath)
	if err != nil {
		return nil, err
	}
	if err := startRegistry(background); err != nil {
		return nil, err
	}
	address := nodeAddress(client.server)
	if err := startDNS(background, address, startPodNetwork(background, client)); err != nil {
		return nil, err
	}
	go keepVolumeDirectories(background, client, w.vars)
	throughProxy, err := w.startVersionProxy(background, kubeconfigPath)
	if err != nil {
		return nil, err
	}
	return w.startKubelet(ctx, throughProxy, kubeletOptions{
		containerd: []string{"--config=" + filepath.Join(tools, "containerd.toml")},
		kubelet:    []string{"--node-ip=" + address},
		settings: object{
			"clusterDNS": []string{address}, "clusterDomain": "cluster.local", "resolvConf": "",
			// The guest may have no cgroup controllers. Its memory and swap are the machine's.
			"cgroupsPerQOS": false, "enforceNodeAllocatable": []string{}, "failSwapOn": false,
			"evictionHard": object{"memory.available": "0%"}, "oomScoreAdj": 0,
			// The volumes of the lab's site are small.
			"containerLogMaxSize": "1Mi", "containerLogMaxFiles": 2,
			// For the proxy.
			"contentType": "application/json",
		},
	})
}
