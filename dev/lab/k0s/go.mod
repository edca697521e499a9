// The lab's stand-in of k0s. It needs nothing but Go's standard library, a YAML parser, and the
// library of etcd's database for restores.
module pulumi-microvm/lab/k0s

go 1.25.0

// That of currentPrograms, so that the standard library is compiled once.
toolchain go1.27.0

require (
	go.etcd.io/bbolt v1.4.3
	go.yaml.in/yaml/v3 v3.0.5
)

require golang.org/x/sys v0.29.0 // indirect
