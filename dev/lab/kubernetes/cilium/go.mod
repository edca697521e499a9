// Cilium, in the version of the template, for `npm run test:vms`.
module pulumi-microvm/lab/kubernetes/cilium

go 1.26.6

require github.com/cilium/cilium v1.20.5
