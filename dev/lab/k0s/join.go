package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const joinCAPath, joinEtcdPath = "/v1beta1/ca", "/v1beta1/etcd/members"

// The bodies of the join API (pkg/apis/k0s/v1beta1/controltypes.go).
type caResponse struct {
	Key   []byte `json:"key"`
	Cert  []byte `json:"cert"`
	SAKey []byte `json:"saKey"`
	SAPub []byte `json:"saPub"`
}

type etcdRequest struct {
	Node        string `json:"node"`
	PeerAddress string `json:"peerAddress"`
}

type etcdResponse struct {
	CA             caResponse `json:"ca"`
	InitialCluster []string   `json:"initialCluster"`
}

type caFile struct {
	content *[]byte
	mode    os.FileMode
}

func caFiles(ca *caResponse) map[string]caFile {
	return map[string]caFile{
		"ca.key": {&ca.Key, 0o640}, "ca.crt": {&ca.Cert, 0o644},
		"sa.key": {&ca.SAKey, 0o640}, "sa.pub": {&ca.SAPub, 0o644},
	}
}

// joinClient is the side of the controller that joins.
type joinClient struct{ kube *kubeClient }

func newJoinClient(token string) (*joinClient, error) {
	file, err := unpackToken(token, roleController)
	if err != nil {
		return nil, fmt.Errorf("failed to create join client: %w", err)
	}
	client, err := newKubeClient(file)
	if err != nil {
		return nil, fmt.Errorf("failed to create join client: %w", err)
	}
	return &joinClient{client}, nil
}

// fetchCA has the ten attempts of cmd/controller/controller.go joinController.
func (j *joinClient) fetchCA(ctx context.Context, vars *k0sVars) error {
	logInfo("join", "Joining existing cluster via %s", j.kube.server)
	var ca caResponse
	err := retry(ctx, 10, 100*time.Millisecond, time.Hour, func() error {
		return j.kube.get(ctx, joinCAPath, &ca)
	})
	if err != nil {
		return fmt.Errorf("failed to join existing cluster via %s: %w", j.kube.server, err)
	}
	for name, file := range caFiles(&ca) {
		path := filepath.Join(vars.CertRootDir, name)
		if err := writeFile(path, *file.content, file.mode); err != nil {
			return fmt.Errorf("failed to write %s: %w", path, err)
		}
	}
	return nil
}

// joinEtcd has the ten attempts of pkg/component/controller/etcd.go syncEtcdConfig: about four
// minutes. It returns etcd's --initial-cluster.
func (j *joinClient) joinEtcd(
	ctx context.Context, vars *k0sVars, config *clusterConfig,
) (string, error) {
	body := etcdRequest{Node: config.memberName(), PeerAddress: config.peerURL()}
	var answer etcdResponse
	err := retry(ctx, 10, time.Second, time.Minute, func() error {
		err := j.kube.create(ctx, joinEtcdPath, body, &answer)
		if err != nil {
			logInfo("join", "etcd: %v", err)
		}
		return err
	})
	if err != nil {
		return "", fmt.Errorf("failed to sync etcd config: failed to synchronize etcd config with "+
			"existing cluster via %s: %w", j.kube.server, err)
	}
	p := pki{vars.CertRootDir}
	if !exists(p.path("etcd/ca.key")) || !exists(p.path("etcd/ca.crt")) {
		pair := keyPair{bytes.Clone(answer.CA.Cert), bytes.Clone(answer.CA.Key)}
		if err := p.write("etcd/ca", pair); err != nil {
			return "", err
		}
	}
	return strings.Join(answer.InitialCluster, ","), nil
}
