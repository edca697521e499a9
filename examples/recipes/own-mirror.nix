# modules/own-mirror.nix
#
# A module for `guests`, with settings of a mirror that `cluster.mirrors` does not have. It replaces
# the site's mirrors of that registry. k0s adds the files in /etc/k0s/containerd.d to the
# configuration of containerd: https://docs.k0sproject.io/stable/runtime/
#
# If the mirror does not answer, containerd waits for `dial_timeout` at each request, and then asks
# the registry. The default is 30 s.
{
  environment.etc."k0s/containerd.d/registry.toml".text = ''
    version = 3
    [plugins."io.containerd.cri.v1.images".registry]
    config_path = "/etc/k0s/containerd.d/certs.d"
  '';
  environment.etc."k0s/containerd.d/certs.d/docker.io/hosts.toml".text = ''
    server = "https://registry-1.docker.io"
    [host."https://mirror.example.org"]
    capabilities = ["pull", "resolve"]
    dial_timeout = "1s"
  '';
}
