package main

import (
	"context"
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

const (
	giteaCommand = "lab-gitea"
	giteaPort    = 3000
)

//go:embed gitea.ini
var giteaSettings string

func prepareGitea(r *podRun, path string, values map[string]string) (launch, error) {
	data, err := r.volume()
	if err != nil {
		return launch{}, err
	}
	environment := r.processEnvironment(map[string]string{"USER": "root"})
	value := func(name string) string { return values[name] }
	if err := configureGitea(path, r.pod.Metadata.Namespace, data, environment, value); err != nil {
		return launch{}, err
	}
	args := []string{"web", "--config", filepath.Join(data, "app.ini")}
	return launch{args: args, environment: environment,
		ready: "http://127.0.0.1:" + strconv.Itoa(giteaPort) + "/api/healthz"}, nil
}

// runGiteaSetup is the init container of a real pod. Its argument is the path of Gitea.
func runGiteaSetup(_ context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: k0s " + giteaCommand + " PROGRAM")
	}
	namespace, err := os.ReadFile(accountDirectory + "namespace")
	if err != nil {
		return err
	}
	return configureGitea(args[0], string(namespace), "/data", os.Environ(), os.Getenv)
}

// configureGitea prepares the directory `data`. `value` returns a variable of the pod.
func configureGitea(
	path, namespace, data string, environment []string, value func(string) string,
) error {
	if err := os.MkdirAll(data, 0o700); err != nil {
		return err
	}
	config := filepath.Join(data, "app.ini")
	// Gitea adds secrets of its own to an existing file.
	if !exists(config) {
		if err := writeFile(config, []byte(giteaConfig(namespace, data, path)), 0o600); err != nil {
			return err
		}
	}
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
		return fmt.Errorf("gitea migrate: %w", err)
	}
	return ensureAdministrator(gitea, value)
}

func ensureAdministrator(gitea func(words ...string) error, value func(string) string) error {
	user, password := value("GITEA_ADMIN_USERNAME"), value("GITEA_ADMIN_PASSWORD")
	if user == "" {
		return nil
	}
	err := gitea("admin", "user", "create", "--admin", "--username", user, "--password", password,
		"--email", "gitea@local.domain", "--must-change-password=false")
	if err == nil {
		return nil
	}
	if !strings.Contains(err.Error(), "already exists") {
		return fmt.Errorf("gitea admin user create: %w", err)
	}
	if value("GITEA_ADMIN_PASSWORD_MODE") != "keepUpdated" {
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
