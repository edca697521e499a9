package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// tokenSource returns the join token, or an empty text if none was given. Only a machine that has
// yet to join calls it, so a member starts without its token file.
type tokenSource func() (string, error)

// chooseToken takes the command's arguments, of which there is at most one, and --token-file.
func chooseToken(words []string, file string) (tokenSource, error) {
	argument, variable := strings.Join(words, ""), os.Getenv("K0S_TOKEN")
	text := argument + variable
	switch {
	case file == "" && (argument == "" || variable == ""):
		return func() (string, error) { return text, nil }, nil
	case text == "":
		return func() (string, error) { return tokenIn(file) }, nil
	}
	return nil, errors.New("you can only pass one token source: either as a CLI argument, " +
		"via '--token-file [path]', or via the K0S_TOKEN environment variable")
}

func tokenIn(file string) (string, error) {
	const remedy = `obtain a new token via "k0s token create ..." and store it in the file or ` +
		`reinstall this node via "k0s install --force ..." or "k0sctl apply --force ..."`
	switch content, err := os.ReadFile(file); {
	case err == nil && len(content) > 0:
		return string(content), nil
	case err == nil:
		return "", fmt.Errorf("token file %q is empty: %s", file, remedy)
	case os.IsNotExist(err):
		return "", fmt.Errorf("token file %q not found: %s", file, remedy)
	default:
		return "", fmt.Errorf("failed to read token file: %w", err)
	}
}
