# The addresses of Services of the type LoadBalancer: `cluster.loadBalancer` in the site file.
# Without that key, the pool is empty.
apiVersion: cilium.io/v2
kind: CiliumLoadBalancerIPPool
metadata:
  name: load-balancer
spec:
  blocks: ${LOAD_BALANCER_BLOCKS:=[]}
---
# One node answers ARP for each address. `pulumi up` gives a node this label before it stops it.
apiVersion: cilium.io/v2alpha1
kind: CiliumL2AnnouncementPolicy
metadata:
  name: load-balancer
spec:
  loadBalancerIPs: true
  nodeSelector:
    matchExpressions:
      - key: pulumi-microvm/stopping
        operator: DoesNotExist
