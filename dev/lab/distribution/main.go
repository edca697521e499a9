// Command registry is Distribution without its drivers for clouds, which take minutes to compile.
// Start it with OTEL_TRACES_EXPORTER=none: by default, it sends traces to a local port.
package main

import (
	"os"

	"github.com/distribution/distribution/v3/registry"
	_ "github.com/distribution/distribution/v3/registry/storage/driver/filesystem"
)

func main() {
	if registry.RootCmd.Execute() != nil {
		os.Exit(1)
	}
}
