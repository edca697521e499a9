module pulumi-microvm/lab/pod

go 1.26.0
