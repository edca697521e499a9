package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
)

// runRestore creates an etcd with this machine as the only member. It uses the machine's host name,
// and the peer address in the archived configuration. All objects are restored, including the
// other members' objects (cmd/restore, pkg/backup/manager_unix.go).
func runRestore(ctx context.Context, args []string) error {
	var common commonFlags
	var configOut string
	words, err := parseFlags("restore", args, 1, func(flags *flag.FlagSet) {
		common.add(flags)
		flags.StringVar(&configOut, "config-out", "", "")
	})
	if err != nil {
		return err
	}
	if len(words) != 1 {
		return errors.New("accepts 1 arg(s), received 0")
	}
	vars, err := newVars(common)
	if err != nil {
		return err
	}
	if status, err := askStatus(vars.StatusSocketPath); err == nil && status.Pid != 0 {
		return errors.New("k0s seems to be running! k0s must be down during the restore operation.")
	}
	temporary, err := os.MkdirTemp("", "k0s-backup")
	if err != nil {
		return fmt.Errorf("failed to create temporary directory: %w", err)
	}
	defer os.RemoveAll(temporary)
	if err := unpack(words[0], temporary); err != nil {
		return fmt.Errorf("failed to unpack backup archive `%s`: %w", words[0], err)
	}
	archivedConfig := filepath.Join(temporary, "k0s.yaml")
	config, err := loadConfig(archivedConfig)
	if err != nil {
		return fmt.Errorf(
			"failed to parse backed-up configuration file, check the backup archive: %w", err)
	}
	if err := restoreEtcd(ctx, vars, config, filepath.Join(temporary, snapshotName)); err != nil {
		return fmt.Errorf("failed to restore on step `etcd`: %w", err)
	}
	for _, directory := range archivedDirectories(vars) {
		from := filepath.Join(temporary, filepath.Base(directory))
		if !exists(from) {
			continue
		}
		if err := exec.CommandContext(ctx, "cp", "-a", from, vars.DataDir).Run(); err != nil {
			return fmt.Errorf("failed to restore on step `%s`: %w", directory, err)
		}
	}
	return restoreConfig(archivedConfig, configOut)
}

func restoreConfig(archived, target string) error {
	content, err := os.ReadFile(archived)
	if err != nil {
		return err
	}
	if target == "" || target == "-" {
		_, err = os.Stdout.Write(content)
		return err
	}
	return os.WriteFile(target, content, 0o644)
}

func unpack(path, target string) error {
	input := os.Stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		input = file
	}
	compressed, err := gzip.NewReader(input)
	if err != nil {
		return err
	}
	archive := tar.NewReader(compressed)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := unpackEntry(archive, header, target); err != nil {
			return err
		}
	}
}

func unpackEntry(archive io.Reader, header *tar.Header, target string) error {
	// Also of `./pki`, which tar writes for `tar -C directory .` (internal/pkg/archive).
	path := filepath.Join(target, header.Name)
	if strings.HasPrefix(header.Name, "./") || !strings.HasPrefix(path, target+"/") {
		return fmt.Errorf("illegal file path: %s", header.Name)
	}
	mode := header.FileInfo().Mode()
	// k0s makes only the directories that have an entry.
	if mode.IsDir() {
		return os.Mkdir(path, mode.Perm())
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, mode.Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(file, archive)
	return errors.Join(err, file.Close())
}

// restoreEtcd does the same as `etcdutl snapshot restore`. It keeps the keys, removes the members,
// and starts a new cluster.
func restoreEtcd(
	ctx context.Context, vars *k0sVars, config *clusterConfig, snapshot string,
) error {
	entries, err := os.ReadDir(vars.EtcdDataDir)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("data-dir %q not empty or could not be read", vars.EtcdDataDir)
	}
	database := filepath.Join(vars.EtcdDataDir, "member", "snap", "db")
	if err := os.MkdirAll(filepath.Dir(database), 0o700); err != nil {
		return err
	}
	if err := copySnapshot(snapshot, database); err != nil {
		return err
	}
	if err := forgetMembers(database); err != nil {
		return err
	}
	return beginCluster(ctx, vars, config)
}

// copySnapshot checks and removes the checksum at the end.
func copySnapshot(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return fmt.Errorf("etcd snapshot not found at %s", from)
	}
	size := len(content) - sha256.Size
	if size < 0 || size%512 != 0 {
		return errors.New("snapshot missing hash but --skip-hash-check=false")
	}
	sum := sha256.Sum256(content[:size])
	if string(sum[:]) != string(content[size:]) {
		return errors.New("expected sha256 does not match the snapshot")
	}
	return os.WriteFile(to, content[:size], 0o600)
}

// forgetMembers removes the members, and the place in the log of the old cluster.
func forgetMembers(path string) error {
	database, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second})
	if err != nil {
		return err
	}
	err = database.Update(func(change *bbolt.Tx) error {
		for _, name := range []string{"members", "members_removed"} {
			if change.Bucket([]byte(name)) == nil {
				continue
			}
			if err := change.DeleteBucket([]byte(name)); err != nil {
				return err
			}
			if _, err := change.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		meta := change.Bucket([]byte("meta"))
		if meta == nil {
			return errors.New("the snapshot is not of etcd")
		}
		for _, key := range []string{"consistent_index", "term", "confState"} {
			if err := meta.Delete([]byte(key)); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, database.Close())
}

// beginCluster runs etcd until its log contains the only member, and then makes a snapshot. A
// member that joins later gets the restored keys from that snapshot, because they are not in the
// log. The cluster token differs from a new cluster's token, so the member gets another id than
// before.
func beginCluster(ctx context.Context, vars *k0sVars, config *clusterConfig) error {
	client, err := freeURL()
	if err != nil {
		return err
	}
	peer, err := freeURL()
	if err != nil {
		return err
	}
	program, err := findProgram(vars, "etcd")
	if err != nil {
		return err
	}
	etcd := exec.CommandContext(ctx, program,
		"--data-dir="+vars.EtcdDataDir, "--name="+hostName(), "--initial-cluster-token=restored",
		"--initial-cluster="+hostName()+"="+config.peerURL(),
		"--initial-advertise-peer-urls="+config.peerURL(), "--listen-peer-urls="+peer,
		"--listen-client-urls="+client, "--advertise-client-urls="+client, "--log-level=fatal",
		"--snapshot-count=1")
	etcd.Stderr = os.Stderr
	if err := etcd.Start(); err != nil {
		return err
	}
	// Each question for alarms is an entry in the log, and changes no key.
	const question = `{"action":"GET"}`
	ready := retry(ctx, 100, 100*time.Millisecond, 100*time.Millisecond, func() error {
		answer, err := http.Post(client+"/v3/maintenance/alarm", "application/json",
			strings.NewReader(question))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		snapshots, _ := filepath.Glob(filepath.Join(vars.EtcdDataDir, "member", "snap", "*.snap"))
		if len(snapshots) == 0 {
			return fmt.Errorf("the restored etcd has no snapshot: %s", answer.Status)
		}
		return nil
	})
	_ = etcd.Process.Signal(syscall.SIGTERM)
	_ = etcd.Wait()
	return ready
}

func freeURL() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	return "http://" + listener.Addr().String(), nil
}
