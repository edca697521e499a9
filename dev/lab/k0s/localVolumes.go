package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// OpenEBS makes the directory of a volume once, with a pod on its node. Here the node makes it for
// the first pod that uses it. As with the real one, a directory that was erased stays missing, and
// so does that of a volume that is older than the node's data.

// volumeMarks has a file for each volume whose directory was made, and the file `since`.
func volumeMarks(vars *k0sVars) string {
	return filepath.Join(vars.DataDir, "lab-volumes")
}

// markFirstStart records the age of the node's data.
func markFirstStart(vars *k0sVars) error {
	since := filepath.Join(volumeMarks(vars), "since")
	if exists(since) {
		return nil
	}
	if err := os.MkdirAll(volumeMarks(vars), 0o700); err != nil {
		return err
	}
	return os.WriteFile(since, []byte(time.Now().UTC().Format(time.RFC3339)), 0o600)
}

// makeVolumes serves a simulated pod. The API lets a node read its claims only after a moment.
func (a *podAgent) makeVolumes(ctx context.Context, found *pod) {
	for _, volume := range found.Spec.Volumes {
		if name := volume.PersistentVolumeClaim.ClaimName; name != "" {
			_ = retry(ctx, 6, 50*time.Millisecond, time.Second, func() error {
				_, err := a.mountClaim(ctx, found.Metadata.Namespace, name)
				return err
			})
		}
	}
}

// mountClaim returns the directory of a claim. Like a kubelet, it fails if that is missing.
func (a *podAgent) mountClaim(ctx context.Context, namespace, name string) (string, error) {
	var bound claim
	claimPath := "/api/v1/namespaces/" + namespace + "/persistentvolumeclaims/" + name
	if err := a.client.get(ctx, claimPath, &bound); err != nil {
		return "", err
	}
	var volume persistentVolume
	if err := a.client.get(ctx, volumesPath+"/"+bound.Spec.VolumeName, &volume); err != nil {
		return "", err
	}
	byClaim := filepath.Join(volumeMarks(a.vars), namespace+"_"+name)
	path := volume.Spec.Local.Path
	if path == "" || volume.Metadata.Annotations[provisionedBy] != provisionerName {
		return byClaim, nil
	}
	if err := a.makeDirectory(&volume, byClaim); err != nil {
		return "", err
	}
	if !exists(path) {
		return "", fmt.Errorf("MountVolume.NewMounter initialization failed for volume %q : "+
			"path %q does not exist", volume.Metadata.Name, path)
	}
	return path, nil
}

// makeDirectory takes the data from `recorded`, where the recordings of older releases have it.
func (a *podAgent) makeDirectory(volume *persistentVolume, recorded string) error {
	path := volume.Spec.Local.Path
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if exists(recorded) && !exists(path) {
		return os.Symlink(recorded, path)
	}
	return makeDirectoryOnce(a.vars, volume)
}

func makeDirectoryOnce(vars *k0sVars, volume *persistentVolume) error {
	path := volume.Spec.Local.Path
	mark := filepath.Join(volumeMarks(vars), volume.Metadata.Name)
	since, err := os.ReadFile(filepath.Join(volumeMarks(vars), "since"))
	if err != nil || exists(mark) || volume.Metadata.CreationTimestamp < string(since) {
		return err
	}
	if err := errors.Join(os.MkdirAll(path, 0o755), os.Chmod(path, 0o777)); err != nil {
		return err
	}
	return os.WriteFile(mark, nil, 0o600)
}

// keepVolumeDirectories makes and erases the directories of this node for a real kubelet. The
// provisioner is then in a container, and cannot reach them.
func keepVolumeDirectories(ctx context.Context, client *kubeClient, vars *k0sVars) {
	see := func(event string, item json.RawMessage) bool {
		var volume persistentVolume
		if json.Unmarshal(item, &volume) != nil || !slices.Contains(volume.nodes(), hostName()) ||
			volume.Metadata.Annotations[provisionedBy] != provisionerName {
			return false
		}
		var err error
		if volume.isToErase() {
			err = os.RemoveAll(volume.Spec.Local.Path)
		} else if event != "DELETED" {
			err = makeDirectoryOnce(vars, &volume)
		}
		if err != nil {
			logError("volumes", "%s: %v", volume.Metadata.Name, err)
		}
		return false
	}
	for again := true; again; again = pause(ctx, time.Second) {
		_ = client.watchEvents(ctx, volumesPath, nil, see)
	}
}
