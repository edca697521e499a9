package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The stages of kwok that make a node Ready, and its pods run, complete and end.
//
//go:embed stages.yaml
var stages []byte

// startKwok runs kwok in place of the kubelet, for this node alone and with the kubelet's identity.
// Its node lease ends as a kubelet's does: the node becomes NotReady after the usual 40 s.
func (w *worker) startKwok(ctx context.Context, kubeconfigPath string) (*process, error) {
	// A kubelet renews the lease of its node at once. kwok has another identity at each start, and
	// would wait until the earlier one's lease ends.
	if client, err := kubeClientFromFile(kubeconfigPath); err == nil {
		_ = client.delete(ctx, leasesPath+"/"+hostName())
	}
	config := filepath.Join(w.vars.RunDir, "kwok.yaml")
	if err := os.WriteFile(config, kwokConfig(), 0o644); err != nil {
		return nil, err
	}
	return supervise(w.vars, "kwok", []string{
		"--kubeconfig=" + kubeconfigPath,
		"--config=" + config,
		"--manage-single-node=" + hostName(),
		"--node-lease-duration-seconds=40",
		"--server-address=" + kwokAddress,
	}, defaultGrace)
}

// restartPodsOnce lets kwok start the containers of the previous boot again. A restart of k0s alone
// leaves them running. As with a real kubelet, the node is Ready regardless of its pods.
func (w *worker) restartPodsOnce(ctx context.Context, kubeconfigPath string) {
	mark := filepath.Join(w.vars.RunDir, "pods-started")
	client, err := kubeClientFromFile(kubeconfigPath)
	if err != nil || exists(mark) {
		return
	}
	var pods struct{ Items []pod }
	query := url.Values{"fieldSelector": {"status.phase=Running,spec.nodeName=" + hostName()}}
	ended := object{"status": object{"phase": "Pending", "containerStatuses": nil,
		"conditions": []object{{"type": "Ready", "status": "False"}}}}
	err = retry(ctx, 10, time.Second, time.Second, func() error {
		failures := []error{client.get(ctx, "/api/v1/pods?"+query.Encode(), &pods)}
		for _, one := range pods.Items {
			path := one.path() + "/status"
			failures = append(failures, client.patch(ctx, path, mergePatch, ended, nil))
		}
		return errors.Join(failures...)
	})
	if err = errors.Join(err, os.WriteFile(mark, nil, 0o644)); err != nil {
		logError("kubelet", "failed to restart the pods: %v", err)
	}
}

// Tests write names of images to this file. From the next start of k0s, their pods do not start.
const brokenImages = "/etc/k0s/lab-broken-images"

// kwokConfig leaves pods with a program to the pod agent: their images' names are in no stage.
func kwokConfig() []byte {
	broken, _ := os.ReadFile(brokenImages)
	names := append(strings.Fields(string(broken)), "none")
	if os.Getenv(podProgramsVariable) != "" {
		for _, program := range labPrograms {
			names = append(names, program.image)
		}
	}
	return bytes.ReplaceAll(stages, []byte("LAB_PROGRAMS"), []byte(strings.Join(names, ", ")))
}
