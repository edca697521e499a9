package main

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// The init containers of Gitea's chart write the configuration and make the administrator. Here
// this process does that, by the same commands.

const giteaPort = 3000

//go:embed gitea.ini
var giteaSettings string

func prepareGitea(r *podRun, path string, values map[string]string) (launch, error) {
	data, err := r.volume()
	if err != nil {
		return launch{}, err
	}
	if err := os.MkdirAll(data, 0o700); err != nil {
		return launch{}, err
	}
	config := filepath.Join(data, "app.ini")
	// Gitea adds secrets of its own to an existing file.
	if !exists(config) {
		text := giteaConfig(r.pod.Metadata.Namespace, data, path)
		if err := writeFile(config, []byte(text), 0o600); err != nil {
			return launch{}, err
		}
	}
	environment := r.processEnvironment(map[string]string{"USER": "root"})
	gitea := func(words ...string) error {
		command := exec.Command(path, append(words, "--config", config)...)
		command.Env, command.Dir = environment, data
		output, err := command.CombinedOutput()
		if err != nil {
			return errors.New(lastLine(string(output)))
		}
		return nil
	}
	if err := gitea("migrate"); err != nil {
		return launch{}, fmt.Errorf("gitea migrate: %w", err)
	}
	if user := values["GITEA_ADMIN_USERNAME"]; user != "" {
		if err := ensureAdministrator(gitea, user, values); err != nil {
			return launch{}, err
		}
	}
	return launch{args: []string{"web", "--config", config}, environment: environment,
		ready: "http://127.0.0.1:" + strconv.Itoa(giteaPort) + "/api/healthz"}, nil
}

func ensureAdministrator(
	gitea func(words ...string) error, user string, values map[string]string,
) error {
	password := values["GITEA_ADMIN_PASSWORD"]
	err := gitea("admin", "user", "create", "--admin", "--username", user, "--password", password,
		"--email", "gitea@local.domain", "--must-change-password=false")
	if err == nil {
		return nil
	}
	if !strings.Contains(err.Error(), "already exists") {
		return fmt.Errorf("gitea admin user create: %w", err)
	}
	if values["GITEA_ADMIN_PASSWORD_MODE"] != "keepUpdated" {
		return nil
	}
	err = gitea("admin", "user", "change-password", "--username", user, "--password", password,
		"--must-change-password=false")
	if err != nil {
		return fmt.Errorf("gitea admin user change-password: %w", err)
	}
	return nil
}

// volume is the directory of the pod's first claim. Like a local volume it stays on this node.
func (r *podRun) volume() (string, error) {
	for _, volume := range r.pod.Spec.Volumes {
		if claim := volume.PersistentVolumeClaim.ClaimName; claim != "" {
			return r.agent.mountClaim(r.running, r.pod.Metadata.Namespace, claim)
		}
	}
	return filepath.Join(r.directory, "data"), nil
}

func giteaConfig(namespace, data, program string) string {
	values := map[string]string{
		"DATA":    data,
		"ADDRESS": "0.0.0.0",
		"HOST":    "gitea-http." + namespace + ".svc.cluster.local",
		"PORT":    strconv.Itoa(giteaPort),
		"ASSETS":  filepath.Join(filepath.Dir(program), "assets"),
	}
	return os.Expand(giteaSettings, func(name string) string { return values[name] })
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
