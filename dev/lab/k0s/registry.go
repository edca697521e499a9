package main

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// In place of all registries: it serves the images of images.go to the containerd of this node.

const (
	// As in lab/pods/node/registries.
	registryAddress = "127.0.0.1:10246"
	ociType         = "application/vnd.oci.image."
	manifestType    = ociType + "manifest.v1+json"
)

var pullPath = regexp.MustCompile(`^/v2/(.+)/(manifests|blobs)/([^/]+)$`)

type descriptor struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int    `json:"size"`
}

type registry struct {
	// Name of an image -> digest of its manifest.
	images map[string]string
	// Digest -> content.
	blobs map[string][]byte
}

func startRegistry(ctx context.Context) error {
	r := &registry{images: map[string]string{}, blobs: map[string][]byte{}}
	base, err := baseFiles()
	if err != nil {
		return err
	}
	for name, one := range labImages() {
		if err := r.addImage(name, base, one); err != nil {
			return fmt.Errorf("failed to make the image %s: %w", name, err)
		}
	}
	return serveUntilEnd(ctx, registryAddress, r)
}

func (r *registry) ServeHTTP(writer http.ResponseWriter, request *http.Request) {
	parts := pullPath.FindStringSubmatch(request.URL.Path)
	if parts == nil {
		http.NotFound(writer, request)
		return
	}
	repository, kind, digest := parts[1], parts[2], parts[3]
	if !strings.HasPrefix(digest, "sha256:") {
		// containerd names the original registry in `ns`.
		digest = r.images[imageName(request.URL.Query().Get("ns")+"/"+repository)]
	}
	content, found := r.blobs[digest]
	if !found {
		http.NotFound(writer, request)
		return
	}
	if kind == "manifests" {
		writer.Header().Set("Content-Type", manifestType)
	}
	writer.Header().Set("Docker-Content-Digest", digest)
	http.ServeContent(writer, request, "", time.Time{}, bytes.NewReader(content))
}

func (r *registry) addImage(name string, base files, one image) error {
	var layers []descriptor
	var digests []string
	for _, part := range []files{base, one.files} {
		content, err := part.archive()
		if err != nil {
			return err
		}
		layer := r.addBlob(ociType+"layer.v1.tar", content)
		layers, digests = append(layers, layer), append(digests, layer.Digest)
	}
	config, err := json.Marshal(object{
		"architecture": runtime.GOARCH, "os": "linux",
		"rootfs": object{"type": "layers", "diff_ids": digests},
		"config": object{
			"Entrypoint": one.entrypoint, "User": one.user, "Labels": object{"name": name},
			"Env": append(one.variables, "PATH=/usr/local/bin:/usr/bin:/bin"),
		},
	})
	if err != nil {
		return err
	}
	manifest, err := json.Marshal(object{"schemaVersion": 2, "mediaType": manifestType,
		"config": r.addBlob(ociType+"config.v1+json", config), "layers": layers})
	r.images[name] = r.addBlob(manifestType, manifest).Digest
	return err
}

func (r *registry) addBlob(mediaType string, content []byte) descriptor {
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(content))
	r.blobs[digest] = content
	return descriptor{mediaType, digest, len(content)}
}

// archive returns a layer, which is the same on each node and at each start.
func (f files) archive() ([]byte, error) {
	var content bytes.Buffer
	writer := tar.NewWriter(&content)
	for _, path := range slices.Sorted(maps.Keys(f)) {
		header, text := &tar.Header{Name: path[1:], Mode: 0o755}, f[path]
		switch {
		case strings.HasSuffix(path, "/"):
			header.Typeflag, header.Mode = tar.TypeDir, 0o1777
		case strings.HasPrefix(text, "#!"):
			header.Size = int64(len(text))
		default:
			header.Typeflag, header.Linkname = tar.TypeSymlink, text
		}
		headerError := writer.WriteHeader(header)
		_, err := writer.Write([]byte(text[:header.Size]))
		if err = errors.Join(headerError, err); err != nil {
			return nil, err
		}
	}
	err := writer.Close()
	return content.Bytes(), err
}
