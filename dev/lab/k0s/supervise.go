package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// process keeps a program running (pkg/supervisor/supervisor.go). The program is not in k0s's
// process group, and survives a SIGKILL of k0s. The next start of k0s stops it by its PID file.
type process struct {
	name string
	path string
	args []string
	// How long a stop waits after SIGTERM. k0s then leaves the program behind.
	grace time.Duration
	// The program of a pod gets SIGKILL instead, as from a kubelet.
	isPod       bool
	directory   string
	environment []string

	vars     *k0sVars
	stopping chan struct{}
	done     chan struct{}
	once     sync.Once
	// Closed if the program ends by itself. A stop then waits for that end, and sends no SIGTERM.
	endsItself chan struct{}
}

const (
	managed       = "_K0S_MANAGED=yes"
	respawnPause  = 5 * time.Second
	defaultGrace  = 5 * time.Second
	ownEndTimeout = 30 * time.Second
)

// findProgram looks beside this program, then on PATH.
func findProgram(vars *k0sVars, name string) (string, error) {
	staged := filepath.Join(vars.BinDir, name)
	if exists(staged) {
		return staged, nil
	}
	if own, err := os.Executable(); err == nil {
		if beside := filepath.Join(filepath.Dir(own), name); exists(beside) {
			return beside, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("not an embedded asset, stat %s: no such file or directory, %w",
			staged, err)
	}
	return path, nil
}

func supervise(vars *k0sVars, name string, args []string, grace time.Duration) (*process, error) {
	path, err := findProgram(vars, name)
	if err != nil {
		return nil, err
	}
	// The garbage collector runs less often. These programs share few processors, but have enough
	// memory.
	environment := append(os.Environ(), "GOGC=300")
	// The control plane runs as on one vCPU, which saves a quarter of its idle processor time.
	if name == "etcd" || strings.HasPrefix(name, "kube-") {
		environment = append(environment, "GOMAXPROCS=1")
	}
	p := &process{name: name, path: path, args: args, grace: grace, vars: vars,
		directory: vars.DataDir, environment: environment}
	return p, p.begin()
}

func (p *process) begin() error {
	p.stopping, p.done = make(chan struct{}), make(chan struct{})
	p.endsItself = make(chan struct{})
	if err := p.stopLeftover(); err != nil {
		return err
	}
	first, err := p.spawn()
	if err != nil {
		close(p.done)
		return err
	}
	go p.keepRunning(first)
	return nil
}

func (p *process) pidFile() string { return filepath.Join(p.vars.RunDir, p.name+".pid") }

// stopLeftover stops the program that an earlier k0s has left: the one at `path`, if given.
func (p *process) stopLeftover() error {
	content, err := os.ReadFile(p.pidFile())
	if err != nil {
		return nil
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(content)))
	if err != nil {
		return fmt.Errorf("failed to parse PID file %s: %w", p.pidFile(), err)
	}
	environment, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if !bytes.Contains(environment, []byte(managed)) ||
		(p.path != "" && !bytes.HasPrefix(command, []byte(p.path+"\x00"))) {
		return nil
	}
	logInfo(p.name, "stopping process %d of an earlier k0s", pid)
	_ = syscall.Kill(pid, syscall.SIGTERM)
	for deadline := time.Now().Add(p.grace); time.Now().Before(deadline); {
		if hasEnded(pid) {
			return nil
		}
		time.Sleep(25 * time.Millisecond)
	}
	return fmt.Errorf("while waiting for termination of PID %d from PID file %s: "+
		"process did not terminate in time", pid, p.pidFile())
}

// hasEnded also returns true for a zombie, which has ended but was not reaped yet.
func hasEnded(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return len(fields) > 0 && fields[0] == "Z"
}

// child is one run of a program.
type child struct {
	*exec.Cmd
	ended chan struct{}
}

// spawn starts the program once. Its PID file exists until it ends.
func (p *process) spawn() (*child, error) {
	c := &child{exec.Command(p.path, p.args...), make(chan struct{})}
	c.Dir, c.Env = p.directory, append([]string{managed}, p.environment...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdout, _ := c.StdoutPipe()
	stderr, _ := c.StderrPipe()
	if err := c.Start(); err != nil {
		return nil, err
	}
	go logLines(p.name, "stdout", stdout)
	go logLines(p.name, "stderr", stderr)
	_ = os.WriteFile(p.pidFile(), fmt.Appendln(nil, c.Process.Pid), 0o644)
	logInfo(p.name, "started, process %d", c.Process.Pid)
	go func() {
		_ = c.Wait()
		_ = os.Remove(p.pidFile())
		close(c.ended)
	}()
	return c, nil
}

func (p *process) keepRunning(current *child) {
	defer close(p.done)
	for ; current != nil; current = p.successor() {
		select {
		case <-current.ended:
			logError(p.name, "process terminated unexpectedly: %s", current.ProcessState)
		case <-p.stopping:
			p.terminate(current)
			return
		}
	}
}

// successor tries until the program runs again. It returns nil if a stop comes first.
func (p *process) successor() *child {
	for {
		logInfo(p.name, "respawning in %s", respawnPause)
		if closesWithin(p.stopping, respawnPause) {
			return nil
		}
		next, err := p.spawn()
		if err == nil {
			return next
		}
		logError(p.name, "failed to start: %v", err)
	}
}

func (p *process) terminate(c *child) {
	select {
	case <-p.endsItself:
		if closesWithin(c.ended, ownEndTimeout) {
			return
		}
	default:
	}
	_ = c.Process.Signal(syscall.SIGTERM)
	if !closesWithin(c.ended, p.grace) {
		logError(p.name, "timed out after %s while waiting for process to terminate", p.grace)
		if !p.isPod {
			return
		}
		_ = c.Process.Kill()
		<-c.ended
	}
	logInfo(p.name, "stopped: %s", c.ProcessState)
}

func closesWithin(channel <-chan struct{}, limit time.Duration) bool {
	select {
	case <-channel:
		return true
	case <-time.After(limit):
		return false
	}
}

func (p *process) stop() {
	if p == nil {
		return
	}
	p.once.Do(func() { close(p.stopping) })
	<-p.done
}

// flagList turns flags into arguments. Flags from the user's configuration win.
func flagList(flags, extra map[string]string) []string {
	all := map[string]string{}
	for _, source := range []map[string]string{flags, extra} {
		for name, value := range source {
			all[name] = value
		}
	}
	var args []string
	for name, value := range all {
		args = append(args, "--"+name+"="+value)
	}
	return args
}
