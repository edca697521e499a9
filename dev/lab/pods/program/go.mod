module pulumi-microvm/lab/pod

go 1.26.0

// That of currentPrograms, so that the standard library is compiled once.
toolchain go1.27.0
