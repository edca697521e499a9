# needs: k0s-operation k0s-containers
# The first step of a node when its cluster stops. k0s stops, because its kubelet would start the
# pods again. The pods that serve volumes go on for other nodes. The next boot starts k0s.
lock_in_time
working
journal "stopping k0s with its cluster"
stop_k0s_only
end_storage_clients
finish
