package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const snapshotName = "etcd-snapshot.db"

// runBackup writes an archive with the keys of all CAs. Like k0s, it keeps unencrypted files in
// TMPDIR meanwhile, and gives the archive the mode 0644 (cmd/backup, pkg/backup/manager_unix.go).
func runBackup(ctx context.Context, args []string) error {
	var common commonFlags
	var target string
	if _, err := parseFlags("backup", args, 0, func(flags *flag.FlagSet) {
		common.add(flags)
		flags.StringVar(&target, "save-path", "", "")
	}); err != nil {
		return err
	}
	if target != "-" && !isDirectory(target) {
		return fmt.Errorf("the save-path directory (%s) does not exist", target)
	}
	vars, err := commandVars(common)
	if err != nil {
		return err
	}
	if !isDirectory(vars.DataDir) {
		return fmt.Errorf("cannot find data-dir (%s). check your environment and/or command "+
			"input and try again", vars.DataDir)
	}
	status, err := askStatus(vars.StatusSocketPath)
	if err != nil {
		return fmt.Errorf("unable to detect cluster status %w", err)
	}
	if status.Role != "controller" {
		return fmt.Errorf("backup command must be run on the controller node, have `%s`", status.Role)
	}
	temporary, err := os.MkdirTemp("", "k0s-backup")
	if err != nil {
		return fmt.Errorf("failed to create temporary directory: %w", err)
	}
	defer os.RemoveAll(temporary)
	snapshot := filepath.Join(temporary, snapshotName)
	if err := saveSnapshot(ctx, vars, snapshot); err != nil {
		return fmt.Errorf("failed to create backup on step `etcd`: %w", err)
	}
	paths, err := backupPaths(vars, snapshot)
	if err != nil {
		return err
	}
	if target == "-" {
		return writeArchive(os.Stdout, paths, vars.DataDir)
	}
	name := "k0s_backup_" + time.Now().UTC().Format("2006-01-02T15_04_05_000Z") + ".tar.gz"
	path := filepath.Join(target, name)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	written := writeArchive(file, paths, vars.DataDir)
	if err := errors.Join(written, file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	logInfo("backup", "archive %s created successfully", path)
	return nil
}

func saveSnapshot(ctx context.Context, vars *k0sVars, path string) error {
	client, err := newEtcdClient(vars)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(client.snapshot(ctx, file), file.Close())
}

// snapshot writes the database of etcd. The last 32 bytes are the SHA-256 of the others.
func (e *etcdClient) snapshot(ctx context.Context, target io.Writer) error {
	response, err := e.post(ctx, "maintenance/snapshot", object{})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answers := json.NewDecoder(response.Body)
	for {
		var part struct {
			Result struct {
				Blob []byte `json:"blob"`
			} `json:"result"`
			Error *struct {
				Message string `json:"message"`
			} `json:"error"`
		}
		err := answers.Decode(&part)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case part.Error != nil:
			return errors.New(part.Error.Message)
		}
		if _, err := target.Write(part.Result.Blob); err != nil {
			return err
		}
	}
}

// archivedDirectories leaves out Helm's, because the stand-in installs no charts.
func archivedDirectories(vars *k0sVars) []string {
	return []string{vars.CertRootDir, vars.ManifestsDir, vars.OCIBundleDir}
}

// backupPaths has the configuration under its own name, although a restore requires k0s.yaml.
func backupPaths(vars *k0sVars, snapshot string) ([]string, error) {
	paths := []string{snapshot}
	for _, directory := range archivedDirectories(vars) {
		if !exists(directory) {
			continue
		}
		err := filepath.WalkDir(directory, func(path string, _ fs.DirEntry, err error) error {
			paths = append(paths, path)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if exists(vars.StartupConfigPath) {
		paths = append(paths, vars.StartupConfigPath)
	}
	return paths, nil
}

func writeArchive(target io.Writer, paths []string, dataDir string) error {
	compressed := gzip.NewWriter(target)
	archive := tar.NewWriter(compressed)
	for _, path := range paths {
		if err := addEntry(archive, path, dataDir); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// archivedName is the base name, or the path below the data directory. So a snapshot is not at the
// top if TMPDIR is in the data directory (pkg/backup/util_unix.go).
func archivedName(path, dataDir string) (string, error) {
	if strings.Contains(path, dataDir) {
		return filepath.Rel(dataDir, path)
	}
	return filepath.Base(path), nil
}

func addEntry(archive *tar.Writer, path, dataDir string) error {
	// The configuration can be a link.
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	header, err := tar.FileInfoHeader(info, "")
	if err != nil {
		return err
	}
	if header.Name, err = archivedName(path, dataDir); err != nil {
		return err
	}
	if err := archive.WriteHeader(header); err != nil || info.IsDir() {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(archive, file)
	return err
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
