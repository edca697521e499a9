package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// In place of OpenEBS' provisioner of local volumes: a PersistentVolume on the node that the
// scheduler chose for a claim. The node makes the directory: localVolumes.go.
//
// Like the real provisioners (sig-storage-lib-external-provisioner), it erases a volume that names
// it in an annotation, is Released, has the policy Delete, and is not being deleted itself.

const (
	provisionerCommand = "lab-provisioner"
	provisionerName    = "openebs.io/local"
	volumesPath        = "/api/v1/persistentvolumes"
	selectedNode       = "volume.kubernetes.io/selected-node"
	askedProvisioner   = "volume.kubernetes.io/storage-provisioner"
	provisionedBy      = "pv.kubernetes.io/provisioned-by"
)

type claim struct {
	Metadata struct {
		Name        string            `json:"name"`
		Namespace   string            `json:"namespace"`
		UID         string            `json:"uid"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Spec struct {
		StorageClassName string   `json:"storageClassName"`
		VolumeName       string   `json:"volumeName"`
		AccessModes      []string `json:"accessModes"`
		Resources        struct {
			Requests map[string]string `json:"requests"`
		} `json:"resources"`
	} `json:"spec"`
}

type persistentVolume struct {
	Metadata struct {
		Name              string            `json:"name"`
		Annotations       map[string]string `json:"annotations"`
		CreationTimestamp string            `json:"creationTimestamp"`
		DeletionTimestamp string            `json:"deletionTimestamp"`
	} `json:"metadata"`
	Spec struct {
		ReclaimPolicy string `json:"persistentVolumeReclaimPolicy"`
		Local         struct{ Path string }
		NodeAffinity  struct {
			Required struct {
				NodeSelectorTerms []struct {
					MatchExpressions []struct{ Values []string }
				}
			}
		} `json:"nodeAffinity"`
	} `json:"spec"`
	Status struct {
		Phase string `json:"phase"`
	} `json:"status"`
}

type storageClass struct {
	Provisioner   string `json:"provisioner"`
	ReclaimPolicy string `json:"reclaimPolicy"`
}

// volumeSource is the part of a volume's spec that a provisioner decides. Nil: no volume.
type volumeSource func(wanted *claim, class *storageClass, name string) object

func runProvisioner(ctx context.Context, _ []string) error {
	client, err := podClient()
	if err != nil {
		return err
	}
	go eraseVolumes(ctx, client, eraseLocalVolume)
	return provisionClaims(ctx, client, localVolume)
}

// localPath is the directory of a volume. The variable is that of OpenEBS.
func localPath(name string) string {
	return filepath.Join(cmp.Or(os.Getenv("OPENEBS_IO_BASE_PATH"), "/var/openebs/local"), name)
}

// volumeEraser erases the data of a volume. False: the volume has another provisioner.
type volumeEraser func(context.Context, *kubeClient, *persistentVolume) (bool, error)

// eraseLocalVolume fails without the node of the volume, where OpenEBS would start a pod.
func eraseLocalVolume(
	ctx context.Context, client *kubeClient, volume *persistentVolume,
) (bool, error) {
	if volume.Metadata.Annotations[provisionedBy] != provisionerName {
		return false, nil
	}
	for _, node := range volume.nodes() {
		if err := client.get(ctx, "/api/v1/nodes/"+node, &object{}); err != nil {
			return true, fmt.Errorf("unable to get the node: %w", err)
		}
	}
	return true, os.RemoveAll(localPath(volume.Metadata.Name))
}

func eraseVolumes(ctx context.Context, client *kubeClient, erase volumeEraser) {
	for {
		hasFailed := false
		_ = client.watchEvents(ctx, volumesPath, nil, func(event string, item json.RawMessage) bool {
			var found persistentVolume
			if event != "DELETED" && json.Unmarshal(item, &found) == nil && found.isToErase() {
				isOurs, err := erase(ctx, client, &found)
				if isOurs && err == nil {
					err = client.delete(ctx, volumesPath+"/"+found.Metadata.Name)
				}
				if err != nil {
					logError("provisioner", "%s: %v", found.Metadata.Name, err)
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

// nodes are the names in the volume's affinity.
func (v *persistentVolume) nodes() []string {
	var names []string
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, expression := range term.MatchExpressions {
			names = append(names, expression.Values...)
		}
	}
	return names
}

func (v *persistentVolume) isToErase() bool {
	return v.Status.Phase == "Released" && v.Spec.ReclaimPolicy == "Delete" &&
		v.Metadata.DeletionTimestamp == ""
}

func localVolume(wanted *claim, class *storageClass, name string) object {
	node := wanted.Metadata.Annotations[selectedNode]
	if node == "" || class.Provisioner != provisionerName {
		return nil
	}
	return object{
		"local": object{"path": localPath(name)},
		"nodeAffinity": object{"required": object{"nodeSelectorTerms": []object{{
			"matchExpressions": []object{{"key": "kubernetes.io/hostname", "operator": "In",
				"values": []string{node}}},
		}}}},
	}
}

func provisionClaims(ctx context.Context, client *kubeClient, source volumeSource) error {
	for {
		err := client.watch(ctx, "/api/v1/persistentvolumeclaims", nil,
			func(content json.RawMessage) bool {
				var found claim
				if json.Unmarshal(content, &found) != nil {
					return false
				}
				if err := provision(ctx, client, &found, source); err != nil {
					logError("provisioner", "%s: %v", found.Metadata.Name, err)
				}
				return false
			})
		if ctx.Err() != nil {
			return nil
		}
		logInfo("provisioner", "the watch ended: %v", err)
		pause(ctx, time.Second)
	}
}

func provision(ctx context.Context, client *kubeClient, wanted *claim, source volumeSource) error {
	// Kubernetes asks for a new volume only if no reserved or free volume fits the claim.
	if wanted.Spec.VolumeName != "" || wanted.Metadata.Annotations[askedProvisioner] == "" {
		return nil
	}
	var class storageClass
	path := "/apis/storage.k8s.io/v1/storageclasses/" + wanted.Spec.StorageClassName
	if err := client.get(ctx, path, &class); err != nil {
		return err
	}
	name := "pvc-" + wanted.Metadata.UID
	spec := source(wanted, &class, name)
	if spec == nil {
		return nil
	}
	spec["accessModes"] = wanted.Spec.AccessModes
	spec["capacity"] = object{"storage": wanted.Spec.Resources.Requests["storage"]}
	spec["persistentVolumeReclaimPolicy"] = class.ReclaimPolicy
	spec["storageClassName"] = wanted.Spec.StorageClassName
	spec["claimRef"] = object{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
		"namespace": wanted.Metadata.Namespace, "name": wanted.Metadata.Name,
		"uid": wanted.Metadata.UID}
	err := client.create(ctx, volumesPath, object{
		"apiVersion": "v1", "kind": "PersistentVolume", "spec": spec,
		"metadata": object{"name": name, "annotations": object{provisionedBy: class.Provisioner}},
	}, nil)
	if isStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}
