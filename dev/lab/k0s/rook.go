package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// In place of Rook's operator: one OSD for each device that a CephCluster lists, as a Deployment
// whose pod belongs to kwok, and the phase Ready. As with Rook, a cluster without OSDs is Ready
// too. A CephBlockPool becomes Ready only if it could take a write. In place of the CSI driver, a
// claim of an RBD class gets a volume without content.

const (
	rookCommand  = "lab-rook"
	clustersPath = "/apis/ceph.rook.io/v1/cephclusters"
	poolsPath    = "/apis/ceph.rook.io/v1/cephblockpools"
	// The end of the driver's name, which begins with the namespace of the operator.
	rbdDriver = ".rbd.csi.ceph.com"
	// Labels of an OSD, with its place in the CRUSH map.
	locationLabel = "topology-location-"
)

type labelledObject struct {
	Metadata struct {
		Labels map[string]string `json:"labels"`
	} `json:"metadata"`
}

// It also has the fields of a CephBlockPool.
type cephCluster struct {
	Metadata struct {
		Name       string `json:"name"`
		Namespace  string `json:"namespace"`
		UID        string `json:"uid"`
		Generation int    `json:"generation"`
	} `json:"metadata"`
	Spec struct {
		FailureDomain string `json:"failureDomain"`
		Replicated    struct {
			Size int `json:"size"`
		} `json:"replicated"`
		CephVersion struct {
			Image string `json:"image"`
		} `json:"cephVersion"`
		Storage struct {
			Nodes []struct {
				Name    string `json:"name"`
				Devices []struct {
					Name string `json:"name"`
				} `json:"devices"`
			} `json:"nodes"`
		} `json:"storage"`
	} `json:"spec"`
	Status struct {
		Phase              string `json:"phase"`
		ObservedGeneration int    `json:"observedGeneration"`
	} `json:"status"`
}

func runRook(ctx context.Context, _ []string) error {
	client, err := podClient()
	if err != nil {
		return err
	}
	go reconcileCeph(ctx, client, poolsPath, createPool)
	go reconcileCeph(ctx, client, clustersPath, orchestrate)
	go reconcileDrivers(ctx, client)
	go eraseVolumes(ctx, client, eraseRbdVolume)
	return provisionClaims(ctx, client, rbdVolume)
}

// eraseRbdVolume has no data to erase, because the lab's Ceph stores none.
func eraseRbdVolume(_ context.Context, _ *kubeClient, volume *persistentVolume) (bool, error) {
	return strings.HasSuffix(volume.Metadata.Annotations[provisionedBy], rbdDriver), nil
}

func rbdVolume(_ *claim, class *storageClass, name string) object {
	if !strings.HasSuffix(class.Provisioner, rbdDriver) {
		return nil
	}
	return object{"csi": object{"driver": class.Provisioner, "volumeHandle": name}}
}

func reconcileCeph(
	ctx context.Context, client *kubeClient, path string,
	step func(context.Context, *kubeClient, *cephCluster) error,
) {
	for {
		hasFailed := false
		// It fails until the CRD is there.
		_ = client.watchEvents(ctx, path, nil, func(event string, content json.RawMessage) bool {
			var found cephCluster
			if event != "DELETED" && json.Unmarshal(content, &found) == nil && !found.isReady() {
				if err := step(ctx, client, &found); err != nil {
					logError("rook", "%s: %v", found.Metadata.Name, err)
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

func (c *cephCluster) isReady() bool {
	return c.Status.Phase == "Ready" && c.Status.ObservedGeneration == c.Metadata.Generation
}

// createPool fails like Rook's `rbd pool init`, which hangs with fewer failure domains than the
// pool's min_size.
func createPool(ctx context.Context, client *kubeClient, pool *cephCluster) error {
	meta := pool.Metadata
	domains, err := countDomains(ctx, client, meta.Namespace, cmp.Or(pool.Spec.FailureDomain, "host"))
	if err != nil {
		return err
	}
	status := object{"phase": "Ready", "observedGeneration": meta.Generation}
	if least := (pool.Spec.Replicated.Size + 1) / 2; domains < least {
		status = object{"phase": "Failure"}
		err = fmt.Errorf("a write needs %d failure domains, and Ceph has %d", least, domains)
	}
	path := "/apis/ceph.rook.io/v1/namespaces/" + meta.Namespace + "/cephblockpools/" + meta.Name
	return cmp.Or(client.patch(ctx, path+"/status", mergePatch, object{"status": status}, nil), err)
}

func countDomains(ctx context.Context, client *kubeClient, namespace, domain string) (int, error) {
	var deployments struct {
		Items []labelledObject `json:"items"`
	}
	err := client.get(ctx, "/apis/apps/v1/namespaces/"+namespace+"/deployments", &deployments)
	label := locationLabel + domain
	if domain == "osd" {
		label = "ceph-osd-id"
	}
	places := map[string]bool{}
	for _, one := range deployments.Items {
		if place := one.Metadata.Labels[label]; place != "" {
			places[place] = true
		}
	}
	return len(places), err
}

func orchestrate(ctx context.Context, client *kubeClient, cluster *cephCluster) error {
	if err := declareDrivers(ctx, client); err != nil {
		return err
	}
	meta := cluster.Metadata
	number := 0
	for _, node := range cluster.Spec.Storage.Nodes {
		var found labelledObject
		err := client.get(ctx, "/api/v1/nodes/"+node.Name, &found)
		// The chart of a recorded release does not allow this request.
		if err != nil && !isStatus(err, http.StatusForbidden) {
			return err
		}
		for range node.Devices {
			path := "/apis/apps/v1/namespaces/" + meta.Namespace + "/deployments"
			err := createOnce(ctx, client, path, osd(cluster, node.Name, found.Metadata.Labels, number))
			if err != nil {
				return err
			}
			number++
		}
	}
	path := "/apis/ceph.rook.io/v1/namespaces/" + meta.Namespace + "/cephclusters/" + meta.Name
	now := time.Now().UTC().Format(time.RFC3339)
	return client.patch(ctx, path+"/status", mergePatch, object{"status": object{
		"phase": "Ready", "state": "Created", "message": "Cluster created successfully",
		"observedGeneration": meta.Generation,
		"ceph":               object{"health": "HEALTH_OK", "lastChecked": now},
		"conditions": []object{{"type": "Ready", "status": "True", "reason": "ClusterCreated",
			"message": "Cluster created successfully", "lastTransitionTime": now}},
	}}, nil)
}

func osd(cluster *cephCluster, node string, ofNode map[string]string, number int) object {
	name := fmt.Sprintf("rook-ceph-osd-%d", number)
	labels := object{"app": "rook-ceph-osd", "ceph-osd-id": fmt.Sprint(number),
		"rook_cluster": cluster.Metadata.Namespace, locationLabel + "host": node}
	for key, value := range ofNode {
		if prefix, domain, _ := strings.Cut(key, "/"); strings.HasPrefix(prefix, "topology.") {
			labels[locationLabel+domain] = value
		}
	}
	return object{
		"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": object{"name": name, "labels": labels, "ownerReferences": []object{{
			"apiVersion": "ceph.rook.io/v1", "kind": "CephCluster", "controller": true,
			"name": cluster.Metadata.Name, "uid": cluster.Metadata.UID,
		}}},
		"spec": object{
			"replicas": 1, "strategy": object{"type": "Recreate"},
			"selector": object{"matchLabels": labels},
			"template": object{
				"metadata": object{"labels": labels},
				"spec": object{
					"nodeSelector": object{"kubernetes.io/hostname": node},
					"containers": []object{
						{"name": "osd", "image": cluster.Spec.CephVersion.Image},
					},
				},
			},
		},
	}
}
