# needs: k0s-operation k0s-containers
# Ends the containers of a node whose kubelet has ended. Does not stop k0s.
# p_pod_seconds: the time for containers to end
lock 4 host
working
end_containers "$p_pod_seconds"
finish
