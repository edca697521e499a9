// Command pulumi-resource-kubernetes is the official plugin, for machines where its releases can't
// be downloaded. Only imports need its schema, which is left out.
package main

import (
	"github.com/pulumi/pulumi-kubernetes/provider/v4/pkg/provider"
	"github.com/pulumi/pulumi-kubernetes/provider/v4/pkg/version"
)

func main() {
	provider.Serve("kubernetes", version.Version, []byte("{}"), nil)
}
