# needs: k0s-operation k0s-containers
# Ends the containers of a controller that is no longer a worker too. k0s keeps running.
# p_pod_seconds: the time for containers to end
lock 4 host
working
end_containers "$p_pod_seconds"
finish
