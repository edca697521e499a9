package main

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"time"
)

// In place of ceph-csi-operator: the controller plugin and the node plugin of each Driver, with the
// real names and labels. Their pods belong to kwok. It runs in the pod of Rook's operator.

const driversPath = "/apis/csi.ceph.io/v1/drivers"

type csiDriver struct {
	Metadata struct {
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
		UID       string `json:"uid"`
	} `json:"metadata"`
}

// declareDrivers does what Rook 1.18 and 1.19 do for a CephCluster. Since 1.20, only the chart
// ceph-csi-drivers has the Drivers.
func declareDrivers(ctx context.Context, client *kubeClient) error {
	if os.Getenv("ROOK_USE_CSI_OPERATOR") != "true" {
		return nil
	}
	namespace := os.Getenv("POD_NAMESPACE")
	path := "/apis/csi.ceph.io/v1/namespaces/" + namespace + "/drivers"
	for _, suffix := range []string{rbdDriver, ".cephfs.csi.ceph.com"} {
		driver := object{
			"apiVersion": "csi.ceph.io/v1", "kind": "Driver",
			"metadata": object{"name": namespace + suffix}, "spec": object{},
		}
		if err := createOnce(ctx, client, path, driver); err != nil {
			return err
		}
	}
	return nil
}

func reconcileDrivers(ctx context.Context, client *kubeClient) {
	for {
		hasFailed := false
		// It fails without the CRD, as in the chart of a recorded release.
		_ = client.watchEvents(ctx, driversPath, nil, func(event string, content json.RawMessage) bool {
			var found csiDriver
			if event != "DELETED" && json.Unmarshal(content, &found) == nil && found.Metadata.Name != "" {
				if err := startPlugins(ctx, client, &found); err != nil {
					logError("ceph-csi", "%s: %v", found.Metadata.Name, err)
					hasFailed = true
				}
			}
			// The next list repeats the step.
			return hasFailed && event != eventListed
		})
		if !pause(ctx, time.Second) {
			return
		}
	}
}

func startPlugins(ctx context.Context, client *kubeClient, driver *csiDriver) error {
	apps := "/apis/apps/v1/namespaces/" + driver.Metadata.Namespace
	err := createOnce(ctx, client, apps+"/deployments", csiPlugin(driver, "Deployment", "ctrlplugin"))
	if err != nil {
		return err
	}
	return createOnce(ctx, client, apps+"/daemonsets", csiPlugin(driver, "DaemonSet", "nodeplugin"))
}

func csiPlugin(driver *csiDriver, kind, suffix string) object {
	name := driver.Metadata.Name + "-" + suffix
	labels := object{"app": name}
	return object{
		"apiVersion": "apps/v1", "kind": kind,
		"metadata": object{"name": name, "ownerReferences": []object{{
			"apiVersion": "csi.ceph.io/v1", "kind": "Driver", "controller": true,
			"name": driver.Metadata.Name, "uid": driver.Metadata.UID,
		}}},
		"spec": object{
			"selector": object{"matchLabels": labels},
			"template": object{
				"metadata": object{"labels": labels},
				"spec": object{"containers": []object{
					{"name": "plugin", "image": "quay.io/cephcsi/cephcsi:lab"},
				}},
			},
		},
	}
}

// createOnce leaves an object that exists as it is.
func createOnce(ctx context.Context, client *kubeClient, path string, body object) error {
	err := client.create(ctx, path, body, nil)
	if isStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}
