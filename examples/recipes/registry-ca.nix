# modules/registry-ca.nix
#
# Makes the workers trust your own CA for one registry. Name the directory exactly as the images
# name the registry. If they have no port, leave it out.
#
# containerd does not use this file for a mirror, or for a registry that has mirrors. In these
# cases, set `security.pki.certificateFiles = [ ./registry-ca.crt ];` instead, run `up`, and restart
# the workers. They then trust the CA for every server.
{
  environment.etc."k0s/containerd.d/registry-ca.toml".text = ''
    version = 3
    [plugins."io.containerd.cri.v1.images".registry]
    config_path = "/etc/k0s/containerd.d/certs.d"
  '';
  environment.etc."k0s/containerd.d/certs.d/registry.example.org:5000/ca.crt".text =
    builtins.readFile ./registry-ca.crt;
}
